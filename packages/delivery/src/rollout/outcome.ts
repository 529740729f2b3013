import { SkerryError } from '@skerry/client';
import { cleanUp } from './cleanup.ts';
import type { StartRecord } from './formats.ts';
import type { RolloutRecords } from './records.ts';
import { summaryOf, type RolloutSummary } from './status.ts';
import { RolloutRefusal, sleep, type RolloutStore } from './store.ts';

export interface RolloutOutcome extends RolloutSummary {
  readonly prefix: string;
  /** The number of instances that were selected, and the number of other registered instances. */
  readonly selected: number;
  readonly unselected: number;
  /** The names of the selected instances that have reported since the end that they run stored values. */
  readonly returned: readonly string[];
  /** The regions that a stage left out because they were unreachable. */
  readonly leftOut: readonly string[];
  /** After a promotion or a hold, the changed keys that no selected instance ran. */
  readonly untested: readonly string[];
}

interface Ending {
  readonly untested?: readonly string[];
  /** Records that a feed keeps up to date. They say when a read of the whole fleet's reports is worth repeating. */
  readonly followed?: RolloutRecords;
}

const settleChecks = 10;

export function requireOpen(records: RolloutRecords): StartRecord {
  const { open, prefix, currentId } = records;
  if (open !== null) return open;
  const last = currentId === null ? null : summaryOf(records, currentId);
  const ended = last !== null && records.hasEnded(last.id) ? `; the last one was ${last.state}` : '';
  throw new RolloutRefusal(`no rollout of ${prefix} is open${ended}`);
}

/** Reports how a rollout ended, after giving its instances a moment to leave the candidate, and cleans up. */
export async function conclude(
  store: RolloutStore,
  start: StartRecord,
  { untested = [], followed }: Ending = {},
): Promise<RolloutOutcome> {
  const { id } = start;
  let records = await store.read();
  const selected = records.selected(start);
  const leftOut = new Set(start.stages.flatMap((_, index) => records.stage(id, index + 1)?.leftOut ?? []));
  const isRunningIn = (known: RolloutRecords): boolean =>
    [...selected].some((process) => known.reports.get(process)?.rollout === id);
  if (records.open?.id !== id) {
    try {
      for (let check = 1; check <= settleChecks && isRunningIn(records); check++) {
        await sleep(store.db, store.confirmMs / 25, store.options.signal);
        if (followed === undefined || !isRunningIn(followed) || check === settleChecks) records = await store.read();
      }
      await cleanUp(store);
    } catch (error) {
      // The rollout has ended, and the next one cleans up what is left.
      if (!(error instanceof SkerryError)) throw error;
    }
  }
  const summary = summaryOf(records, id);
  if (summary === null) throw new RolloutRefusal(`the records of the rollout ${id} are not in this region`);
  const reports = [...records.reports.values()];
  return {
    ...summary,
    prefix: store.prefix,
    selected: selected.size,
    unselected: reports.filter(({ process }) => !selected.has(process)).length,
    returned: reports
      .filter(({ process, rollout }) => selected.has(process) && rollout === null)
      .map(({ name }) => name),
    leftOut: [...leftOut].sort(),
    untested: summary.state === 'aborted' ? [] : untested,
  };
}
