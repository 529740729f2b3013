import { addTo } from '@skerry/base';
import {
  backlogText,
  headcountText,
  missingCount,
  type Headcount,
  type InstanceGroup,
  type OpenRollout,
  type RolloutStatus,
  type RolloutSummary,
} from '@skerry/delivery';
import type { OutputOptions } from '../plan/plan-wording.ts';
import { formatTable, shorten, visible } from '../../../shared/output/format.ts';
import { changesJson, changesText } from './changes-text.ts';
import { failureText, gapLines, listLine, namesText, shellWord, tallyText } from './outcome-text.ts';
import { latestChangeLine, timeText, troubleLines } from './trouble-lines.ts';

const reasonLengthMax = 80;
const fullReasonsMax = 5;

export function statusText(status: RolloutStatus, options: OutputOptions): string {
  const { prefix, open, summaries } = status;
  const [latest] = summaries;
  const sections = [
    (open === null ? `No rollout of ${visible(prefix)} is open.\n` : '') +
      (latest ? headText(status, latest) + outdatedLine(status) : ''),
    ...(open === null
      ? []
      : [
          stagesText(open) + adviceText(status),
          changesText(open.changes, { from: 'stored', to: 'candidate' }, options),
        ]),
    instancesText(status) + missingLine(prefix, status.headcount) + troubleText(status),
    ...(summaries.length > 1
      ? [
          summariesText(
            summaries.map((summary) => ({
              prefix,
              summary,
              unattended: summary === latest && open?.unattended === true,
            })),
          ),
        ]
      : []),
  ];
  return sections.join('\n');
}

/** A complete line, or nothing if no instance is missing. */
export function missingLine(prefix: string, headcount: Headcount): string {
  return missingCount(headcount) === 0 ? '' : `Missing instances: ${visible(prefix)} ${headcountText(headcount)}\n`;
}

function troubleText(status: RolloutStatus): string {
  const lines = troubleLines(status, { withAdvice: true }).join('') + latestChangeLine(status);
  const isNeeded =
    status.latestChange !== undefined || status.backlog.groups.some(({ reason }) => reason === 'failure');
  return isNeeded ? `${lines}List all changes with: skerry changes ${shellWord(status.prefix)}\n` : lines;
}

/** Keeps a reader from blaming the last rollout for the trouble that a later hotfix has caused. */
function outdatedLine({ isChangedSinceRollout }: RolloutStatus): string {
  return isChangedSinceRollout === true ? 'The keys have changed since this rollout; see "Latest change" below.\n' : '';
}

function byText({ author, timeMs }: { readonly author: string | null; readonly timeMs: number }): string {
  return `${author === null ? '' : `by ${visible(author)} `}at ${timeText(timeMs)}`;
}

function stateText(
  { state: recorded, stage, stages, abort, promotion, failure }: RolloutSummary,
  unattended = false,
): string {
  const isOpen = recorded === 'running' || recorded === 'held';
  const state = isOpen && failure !== null ? 'failed' : unattended ? 'unattended' : recorded;
  if (abort !== null && promotion !== null) return `${state}, despite an abort`;
  return stage === null || state === 'held' ? state : `${state} in stage ${stage} of ${stages.length}`;
}

function headText({ prefix, open }: RolloutStatus, summary: RolloutSummary): string {
  const { id, state, message, abort, promotion, failure, untested, reason } = summary;
  const isRaced = abort !== null && state === 'promoted';
  const lines = [
    `Rollout ${visible(id)} of ${visible(prefix)}: ${stateText(summary, open?.unattended)}`,
    `Started ${byText(summary)}${message === null ? '' : `: ${visible(message)}`}`,
    failure && failureText(failure),
    abort && `Aborted ${byText(abort)}${failure === null ? `: ${visible(abort.reason)}` : ''}`,
    promotion && `Promoted ${byText(promotion)}${reason === 'forced' ? ', by force' : ''}`,
    ...listLine('Promoted untested', untested),
    isRaced
      ? `The abort and the promotion were concurrent, so the promotion stands. Revert it with: skerry rollout undo ${shellWord(prefix)}`
      : null,
  ];
  return lines.map((line) => (line === null ? '' : `${line}\n`)).join('');
}

/** Only a controller or an operator ends a rollout, so one that cannot succeed may stay open. */
function adviceText({ prefix, open, summaries }: RolloutStatus): string {
  const cause = open?.hotfix ?? (summaries[0]?.failure == null ? null : 'an instance has failed');
  const [word, gate] = [shellWord(prefix), open?.settings.hasGate === true ? ' --gate COMMAND' : ''];
  if (cause !== null)
    return `The rollout cannot succeed: ${visible(cause)}. End it with: skerry rollout abort ${word}\n`;
  if (open?.unattended !== true) return '';
  return `Its controller has stopped. Continue with skerry rollout resume ${word}${gate}, or end it with skerry rollout abort ${word}\n`;
}

function stagesText({ settings, stages, tally, leftOut, untested, gaps, changesSchemas }: OpenRollout): string {
  const progress = `: ${tallyText(tally)}`;
  const table = formatTable(stages, [
    { heading: 'STAGE', cell: ({ stage }) => stage },
    { heading: 'INSTANCES', cell: ({ selected, total }) => (selected === null ? null : `${selected} of ${total}`) },
    { heading: 'STATE', cell: ({ state }) => (state === 'running' ? state + progress : state) },
  ]);
  const notes = [
    ...(stages.every(({ state }) => state === 'passed') ? [`Now${progress}`] : []),
    ...listLine('Left out as unreachable', leftOut),
    ...listLine('Changed keys that no instance runs', untested),
    ...gapLines(gaps),
    ...(changesSchemas ? ['The promotion also replaces the schemas of the prefix'] : []),
  ];
  const times = `Bake time: ${settings.bakeMs / 1_000} s; deadline of a stage: ${settings.deadlineMs / 1_000} s\n`;
  return table + times + notes.map((line) => `${line}\n`).join('');
}

/** A reason ends with its cause or its remedy, which is the part that the table cuts off. */
function fullReasonLines(instances: InstanceGroup['instances']): string[] {
  const namesByReason = new Map<string, string[]>();
  for (const { name, reason } of instances) {
    if (reason !== null && reason.length > reasonLengthMax) addTo(namesByReason, reason, name);
  }
  const shown = [...namesByReason].slice(0, fullReasonsMax);
  const lines = shown.map(([reason, names]) => `${namesText(names)}: ${visible(reason)}`);
  return namesByReason.size > shown.length ? [...lines, 'Use -o json to see the other reasons in full'] : lines;
}

function instancesText({ regions, backlog, uncompared = [] }: RolloutStatus): string {
  const rows = regions.flatMap(({ region, reachable, groups }) =>
    groups.map((group) => {
      const remark = group.via === null ? (reachable === false ? 'unreachable' : null) : `via ${group.via}`;
      return { region: remark === null ? region : `${region} (${remark})`, ...group };
    }),
  );
  if (rows.length === 0) return 'No instance is registered.\n';
  const nameOf = ({ name, reason }: InstanceGroup['instances'][number]): string =>
    reason === null ? name : `${name} (${shorten(reason, reasonLengthMax)})`;
  const unchecked = rows.flatMap(({ instances }) =>
    instances.filter(({ hasCheck }) => !hasCheck).map(({ name }) => name),
  );
  const behindNames = rows.flatMap(({ behind, instances }) =>
    behind === true ? instances.map(({ name }) => name) : [],
  );
  const notes = [
    ...listLine('Behind the stored version', behindNames),
    ...listLine('Could not compare with the stored version', uncompared),
    ...(backlog.count === 0 ? [] : [visible(backlogText(backlog))]),
    ...fullReasonLines(rows.flatMap(({ instances }) => instances)),
    ...listLine('Without a health check', unchecked),
  ];
  const table = formatTable(rows, [
    { heading: 'REGION', cell: ({ region }) => region },
    {
      heading: 'VERSION',
      cell: ({ version, rollout, behind }) =>
        rollout !== null ? `${version ?? '-'} (candidate)` : behind === true ? `${version} (behind)` : version,
    },
    { heading: 'STATE', cell: ({ state, unknown }) => (unknown ? 'unknown' : state) },
    { heading: 'COUNT', cell: ({ instances }) => instances.length, alignRight: true },
    { heading: 'INSTANCES', cell: ({ instances }) => namesText(instances.map(nameOf)) },
  ]);
  return table + notes.map((line) => `${line}\n`).join('');
}

export function summariesText(
  rows: readonly { readonly prefix: string; readonly summary: RolloutSummary | null; readonly unattended: boolean }[],
): string {
  return formatTable(rows, [
    { heading: 'PREFIX', cell: ({ prefix }) => prefix },
    { heading: 'ROLLOUT', cell: ({ summary }) => summary && summary.id },
    { heading: 'STATE', cell: ({ summary, unattended }) => summary && stateText(summary, unattended) },
    { heading: 'STARTED', cell: ({ summary }) => summary && timeText(summary.timeMs) },
    { heading: 'AUTHOR', cell: ({ summary }) => summary && summary.author },
    { heading: 'MESSAGE', cell: ({ summary }) => (summary?.message == null ? null : shorten(summary.message, 60)) },
  ]);
}

export function statusJson(status: RolloutStatus, options: OutputOptions): object {
  const { open } = status;
  return { ...status, open: open && { ...open, changes: changesJson(open.changes, options) } };
}
