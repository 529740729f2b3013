import type { IntervalRead, IntervalResult, KeyInterval } from '@skerry/api';
import { hasRule } from '../../legacy/replay-rules.ts';
import { IntervalCounts } from '../../history/interval-counts.ts';
import { revisionErrorOf, scanInOrder, type KeyStateScan, type OrderedScan } from '../../history/interval-reader.ts';
import { isPage, isWithoutValues, Selector } from '../../history/selection.ts';
import type { Machine } from '../../machine.ts';
import type { Budget } from './budget.ts';
import type { Overlay } from './overlay.ts';

interface Context {
  readonly machine: Machine;
  readonly overlay: Overlay;
  readonly budget: Budget;
}

/** Each step through a key's history decodes a chunk, which takes as long as scanning this many keys. */
const pastValueCost = 16;
/** One step of a count takes about as long as scanning this many keys. */
const countStepCost = 128;

/** Runs the `read` step of a program. A page visits only its own keys and the next one, and counts the others. */
export function runRead(read: IntervalRead, context: Context): IntervalResult | 'compacted' | 'futureRevision' {
  const { machine, budget } = context;
  const { key, end, revision, limit = 0, descending = false } = read;
  const problem = revision === undefined ? null : revisionErrorOf(machine.header.history, revision);
  if (problem !== null) return problem;
  const mayStop = end !== undefined && isPage(read) && maySkipKeys(read, context);
  if (mayStop && read.countOnly === true)
    return { entries: [], count: countIn({ key, end }, revision, context), more: false };
  const scan = mayStop ? { descending, wantedCount: limit + 1, isWithoutValues: isWithoutValues(read) } : {};
  const selector = new Selector(read);
  let unvisited = 0;
  for (const state of statesOf(read, scan, context)) {
    if (state === undefined) continue;
    budget.chargeScan();
    // A purge has erased the value.
    if (state.value === null && read.keysOnly !== true && read.countOnly !== true) return 'compacted';
    selector.add(state);
    budget.requireRoom(selector.bytes);
    if (!mayStop || !selector.isFull) continue;
    unvisited = countIn(descending ? { key, end: state.key } : { key: `${state.key}\0`, end }, revision, context);
    break;
  }
  const { entries, count, more } = selector.result();
  return { entries: entries.map((entry) => budget.chargeResult(entry)), count: count + unvisited, more };
}

/**
 * All replicas must charge a program in the log alike. Release 0.4 scans every key, and the work of a count at a past revision
 * depends on the node's index.
 */
function maySkipKeys({ revision }: IntervalRead, { machine, budget }: Context): boolean {
  return budget.isLocal || (revision === undefined && hasRule(machine.header.clusterVersion, 'countsSkipKeys'));
}

function* statesOf(read: IntervalRead, scan: Omit<OrderedScan, 'revision'>, context: Context): KeyStateScan {
  const { machine, overlay, budget } = context;
  const { revision } = read;
  if (revision === undefined) return yield* overlay.statesIn(read, scan);
  const onKey = (isUnchanged: boolean): void => budget.chargeScan(isUnchanged ? 1 : pastValueCost);
  for (const state of scanInOrder(machine, read, { ...scan, revision, onKey })) {
    if (state === undefined) budget.chargeScan(pastValueCost);
    yield state;
  }
}

function countIn(interval: Required<KeyInterval>, revision: number | undefined, context: Context): number {
  const { machine, overlay, budget } = context;
  if (revision === undefined) return overlay.countIn(interval);
  for (const steps = new IntervalCounts().count(machine, interval, revision); ; budget.chargeScan(countStepCost)) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
