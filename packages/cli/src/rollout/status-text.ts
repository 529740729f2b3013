import type { InstanceGroup, OpenRollout, RolloutStatus, RolloutSummary } from '@skerry/delivery';
import { differenceJson, patchOf } from '../history/patch.ts';
import { formatTable, shorten, visible } from '../output.ts';
import { failureText, namesText, shellWord } from './outcome-text.ts';

export function statusText(status: RolloutStatus): string {
  const { prefix, open, summaries } = status;
  const [latest] = summaries;
  const sections = [
    (open === null ? `No rollout of ${visible(prefix)} is open.\n` : '') + (latest ? headText(prefix, latest) : ''),
    ...(open === null ? [] : [stagesText(open) + adviceText(status), changesText(open)]),
    instancesText(status),
    ...(summaries.length > 1 ? [summariesText(summaries.map((summary) => ({ prefix, summary })))] : []),
  ];
  return sections.join('\n');
}

function timeText(timeMs: number): string {
  return new Date(timeMs).toJSON() ?? 'an unknown time';
}

function byText({ author, timeMs }: { readonly author: string | null; readonly timeMs: number }): string {
  return `${author === null ? '' : `by ${visible(author)} `}at ${timeText(timeMs)}`;
}

function stateText({ state, stage, stages, abort, promotion }: RolloutSummary): string {
  if (abort !== null && promotion !== null) return `${state}, despite an abort`;
  return stage === null || state === 'held' ? state : `${state} in stage ${stage} of ${stages.length}`;
}

function headText(prefix: string, summary: RolloutSummary): string {
  const { id, state, message, abort, promotion, failure } = summary;
  const isRaced = abort !== null && state === 'promoted';
  const lines = [
    `Rollout ${visible(id)} of ${visible(prefix)}: ${stateText(summary)}`,
    `Started ${byText(summary)}${message === null ? '' : `: ${visible(message)}`}`,
    failure && failureText(failure),
    abort && `Aborted ${byText(abort)}${failure === null ? `: ${visible(abort.reason)}` : ''}`,
    promotion && `Promoted ${byText(promotion)}`,
    isRaced
      ? `The abort and the promotion were concurrent, so the promotion stands. Revert it with: skerry rollout undo ${shellWord(prefix)}`
      : null,
  ];
  return lines.map((line) => (line === null ? '' : `${line}\n`)).join('');
}

/** Only a controller or an operator ends a rollout, so one that cannot succeed may stay open. */
function adviceText({ prefix, open, summaries }: RolloutStatus): string {
  const cause = open?.hotfix ?? (summaries[0]?.failure == null ? null : 'an instance has failed');
  if (cause === null) return '';
  return `The rollout cannot succeed: ${visible(cause)}. End it with: skerry rollout abort ${shellWord(prefix)}\n`;
}

function stagesText({ settings, stages, tally, leftOut, untested }: OpenRollout): string {
  const progress = `: ${tally.healthy} of ${tally.selected} healthy${tally.gone === 0 ? '' : `, ${tally.gone} gone`}`;
  const table = formatTable(stages, [
    { heading: 'STAGE', cell: ({ stage }) => stage },
    { heading: 'INSTANCES', cell: ({ selected, total }) => (selected === null ? null : `${selected} of ${total}`) },
    { heading: 'STATE', cell: ({ state }) => (state === 'running' ? state + progress : state) },
  ]);
  const note = (label: string, names: readonly string[]): string =>
    names.length === 0 ? '' : `${label}: ${namesText(names)}\n`;
  const times = `Bake time: ${settings.bakeMs / 1_000} s; deadline of a stage: ${settings.deadlineMs / 1_000} s\n`;
  return (
    table + times + note('Left out as unreachable', leftOut) + note('Changed keys that no instance runs', untested)
  );
}

function changesText({ changes }: OpenRollout): string {
  return changes
    .map(({ key, action, from, to, hidden }) =>
      hidden
        ? `${action} ${visible(key)}: the values are hidden. Use --show-secrets to print them.\n`
        : patchOf({ key, from, to, version: null }, { from: 'stored', to: 'candidate' }),
    )
    .join('');
}

function instancesText({ regions }: RolloutStatus): string {
  const rows = regions.flatMap(({ region, reachable, groups }) =>
    groups.map((group) => ({ region: reachable === false ? `${region} (unreachable)` : region, ...group })),
  );
  if (rows.length === 0) return 'No instance is registered.\n';
  const nameOf = ({ name, reason }: InstanceGroup['instances'][number]): string =>
    reason === null ? name : `${name} (${shorten(reason, 80)})`;
  return formatTable(rows, [
    { heading: 'REGION', cell: ({ region }) => region },
    {
      heading: 'VERSION',
      cell: ({ version, rollout }) => (rollout === null ? version : `${version ?? '-'} (candidate)`),
    },
    { heading: 'STATE', cell: ({ state }) => state },
    { heading: 'COUNT', cell: ({ instances }) => instances.length, alignRight: true },
    { heading: 'INSTANCES', cell: ({ instances }) => namesText(instances.map(nameOf)) },
  ]);
}

export function summariesText(
  rows: readonly { readonly prefix: string; readonly summary: RolloutSummary | null }[],
): string {
  return formatTable(rows, [
    { heading: 'PREFIX', cell: ({ prefix }) => prefix },
    { heading: 'ROLLOUT', cell: ({ summary }) => summary && summary.id },
    { heading: 'STATE', cell: ({ summary }) => summary && stateText(summary) },
    { heading: 'STARTED', cell: ({ summary }) => summary && timeText(summary.timeMs) },
    { heading: 'AUTHOR', cell: ({ summary }) => summary && summary.author },
    { heading: 'MESSAGE', cell: ({ summary }) => (summary?.message == null ? null : shorten(summary.message, 60)) },
  ]);
}

export function statusJson(status: RolloutStatus): object {
  const { open } = status;
  const changes = open?.changes.map(({ key, action, hidden, from, to }) => ({
    key,
    action,
    hidden,
    ...(!hidden && differenceJson({ key, from, to, version: null })),
  }));
  return { ...status, open: open && { ...open, changes } };
}
