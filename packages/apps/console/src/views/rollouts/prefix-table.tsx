import { latestChangeText, type OpenOverview } from '@skerry/delivery';
import { hasTrouble, type RuleMatcher } from '@skerry/delivery-records';
import type { JSX } from 'preact';
import { linkTo } from '../../io/route.ts';
import type { PrefixRow } from '../../model/prefixes.ts';
import { numberText, timeText } from '../../model/text.ts';
import { CommitHash, modifiedText } from '../../parts/last-apply.tsx';
import { RuleBadges } from '../../parts/rules.tsx';
import { Preview, Shown } from '../../parts/shown.tsx';
import { State } from '../../parts/state.tsx';
import { type Column, Table } from '../../parts/table.tsx';

const columns: readonly Column<PrefixRow>[] = [
  { heading: 'Rollout', cell: (row) => <span>{rolloutCell(row)}</span> },
  { heading: 'Instances', cell: (row) => <span>{instancesCell(row)}</span> },
  { heading: 'Commit', cell: (row) => <span>{commitCell(row)}</span> },
  { heading: 'Last change', cell: (row) => <span class="hint">{changeCell(row)}</span> },
];

interface RowsProps {
  readonly rows: readonly PrefixRow[];
  readonly rules: RuleMatcher | null;
}

export function PrefixRows({ rows, rules }: RowsProps): JSX.Element {
  const first: Column<PrefixRow> = {
    heading: 'Prefix',
    cell: ({ prefix }) => (
      <>
        <a href={linkTo('rollouts', prefix)}>
          <Shown text={prefix} />
        </a>
        {rules !== null && <RuleBadges rules={rules} prefix={prefix} />}
      </>
    ),
  };
  return <Table caption="Prefixes" columns={[first, ...columns]} rows={rows} keyOf={({ prefix }) => prefix} />;
}

function quiet(text: string): JSX.Element {
  return <span class="hint">{text}</span>;
}

function remark(text: string | null | undefined): JSX.Element | null {
  if (text == null) return null;
  return (
    <span class="hint remark">
      {' '}
      <Preview text={text} lengthMax={80} />
    </span>
  );
}

function rolloutCell({ rollout }: PrefixRow): JSX.Element {
  if (rollout.state === 'open') {
    const { failure, summary } = rollout;
    return (
      <>
        {openBadge(rollout)}
        {remark(failure === null ? summary?.message : `${failure.name}: ${failure.reason}`)}
      </>
    );
  }
  if (rollout.state === 'none' || rollout.state === 'unknown') return quiet(rollout.state);
  const { state, timeMs, isUnresolved, reason } = rollout;
  if (!isUnresolved) return quiet(state === 'aborted' ? 'aborted, applied since' : `${state} ${timeText(timeMs)}`);
  return (
    <>
      <State tone="wrong">aborted</State> {quiet(timeText(timeMs))}
      {remark(reason)}
    </>
  );
}

function openBadge({ held, unattended, failure, stage, summary }: OpenOverview): JSX.Element {
  const where = stage === null || held ? '' : ` in stage ${stage}${summary ? ` of ${summary.stageCount}` : ''}`;
  if (failure !== null) return <State tone="wrong">{`failed${where}, still open`}</State>;
  if (unattended) return <State tone="wrong">{`unattended${where}`}</State>;
  return <State tone="soon">{held ? 'held' : `running${where}`}</State>;
}

function instancesCell(row: PrefixRow): JSX.Element {
  const { instances, expected, baking, unhealthy, unknown, backlog, failedStarts, crashLooping, vanished } = row;
  if (instances === 0 && expected === 0 && !hasTrouble(row)) return quiet('none registered');
  const healthy = instances - baking - unhealthy - unknown;
  const others = [baking > 0 && `${numberText(baking)} baking`, healthy > 0 && `${numberText(healthy)} healthy`];
  return (
    <>
      {instances < expected && <State tone="wrong">{numberText(expected - instances)} missing</State>}{' '}
      {unhealthy > 0 && <State tone="wrong">{numberText(unhealthy)} unhealthy</State>}{' '}
      {failedStarts && <State tone="wrong">{numberText(failedStarts.length)} failed to start</State>}{' '}
      {crashLooping && <State tone="wrong">{numberText(crashLooping.count)} crash-looping</State>}{' '}
      {vanished && <State tone="wrong">{numberText(vanished.count)} vanished</State>}{' '}
      {backlog.count > 0 && <State tone="soon">{numberText(backlog.count)} behind</State>}{' '}
      {unknown > 0 && <State tone="soon">{numberText(unknown)} unknown</State>} {others.filter(Boolean).join(', ')}
    </>
  );
}

function commitCell({ applied, commit, isOnOtherCommit }: PrefixRow): JSX.Element {
  if (applied === 'unreadable') return <State tone="soon">unknown: unreadable apply record</State>;
  if (commit === null) return quiet(applied === null ? 'not applied' : 'none recorded');
  return (
    <>
      <CommitHash hash={commit.hash} /> {isOnOtherCommit && <State tone="soon">other commit</State>}{' '}
      {commit.modified && (
        <span title={modifiedText}>
          <State tone="soon">modified</State>
        </span>
      )}
      {isOnOtherCommit && remark(commit.subject)}
    </>
  );
}

/** The latest write is known only for a prefix in trouble, so the other rows say that they show an apply. */
function changeCell({ applied, latestChange }: PrefixRow): JSX.Element | string {
  if (latestChange !== undefined)
    return (
      <>
        {timeText(latestChange.line.timeMs)}
        {remark(latestChangeText(latestChange))}
      </>
    );
  if (applied === null || applied === 'unreadable') return applied === null ? '–' : 'unknown';
  return (
    <>
      applied {timeText(applied.timeMs)}
      {applied.author !== null && <Preview text={` by ${applied.author}`} lengthMax={30} />}
    </>
  );
}
