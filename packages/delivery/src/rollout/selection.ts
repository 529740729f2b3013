import { assertPresent, compareText, hashText } from '@skerry/base';
import type { InstanceReport } from '@skerry/protocol';
import type { StageRecord, StartRecord } from './formats.ts';
import type { RolloutRecords } from './records.ts';
import { amountOf } from './settings.ts';

function reads(report: InstanceReport, key: string): boolean {
  return report.reads.some((read) => (read.prefix ? key.startsWith(read.key) : key === read.key));
}

export interface StageInput {
  readonly start: StartRecord;
  readonly number: number;
  /** The regions that have confirmed a new write. */
  readonly reachable: ReadonlySet<string>;
}

/** Chooses the instances of a stage, or returns the reason why the rollout fails. */
export function chooseStage(records: RolloutRecords, { start, number, reachable }: StageInput): StageRecord | string {
  const stage = assertPresent(start.stages[number - 1], 'the stage exists');
  if ('region' in stage && !reachable.has(stage.region)) return unreachableProblem(number, stage.region);
  const selected = records.selected(start);
  const affected = [...records.reports.values()].filter((report) =>
    start.changes.some(({ key }) => reads(report, key)),
  );
  const present = affected.filter(({ region }) => reachable.has(region));
  const running = present.filter(({ process }) => selected.has(process)).length;
  const eligible = present.filter(
    ({ process, state, declines }) => state === 'healthy' && declines !== start.id && !selected.has(process),
  );
  const total = running + eligible.length;
  const added =
    'region' in stage
      ? eligible.filter(({ region }) => region === stage.region)
      : shuffled(eligible, start.id).slice(0, Math.max(0, amountOf(stage, total, Math.ceil) - running));
  const leftOut = [...new Set(affected.map(({ region }) => region).filter((region) => !reachable.has(region)))].sort();
  if (running + added.length > 0)
    return { number, processes: [...selected, ...added.map(({ process }) => process)], total, leftOut };
  const where = 'region' in stage ? `in ${stage.region}` : 'in a reachable region';
  const unreachable = leftOut.length === 0 ? '' : ` (unreachable: ${leftOut.join(', ')})`;
  return `stage ${number} selects nobody: no healthy instance of ${records.prefix} ${where} reads a changed key${unreachable}`;
}

/** The instances that share their name and region with another one. */
export function namesakesOf({ reports }: RolloutRecords): InstanceReport[] {
  const labelOf = ({ name, region }: InstanceReport): string => JSON.stringify([name, region]);
  const counts = new Map<string, number>();
  for (const report of reports.values()) counts.set(labelOf(report), (counts.get(labelOf(report)) ?? 0) + 1);
  return [...reports.values()].filter((report) => counts.get(labelOf(report)) !== 1);
}

export function unreachableProblem(number: number, region: string): string {
  return `stage ${number} names the region ${region}, which is unknown or unreachable`;
}

/** The order depends only on the rollout, so that concurrent controllers choose the same instances. */
function shuffled(reports: readonly InstanceReport[], id: string): InstanceReport[] {
  return reports
    .map((report) => ({ report, rank: hashText(`${id}/${report.process}`) }))
    .sort((a, b) => a.rank - b.rank || compareText(a.report.process, b.report.process))
    .map(({ report }) => report);
}

/** The changed keys that no instance reads while it runs the candidate. */
export function untestedKeys(records: RolloutRecords, { id, changes }: StartRecord): string[] {
  const running = [...records.reports.values()].filter(({ rollout }) => rollout === id);
  return changes.map(({ key }) => key).filter((key) => !running.some((report) => reads(report, key)));
}
