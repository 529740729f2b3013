import { placementHashOf } from '@skerry/protocol';
import type { WatchEvent } from '@skerry/replica';
import { startWallMs } from '@skerry/testing/internal';
import { textOf } from '../clients/caller.ts';
import type { Delivery, Watcher } from '../clients/watcher.ts';
import type { Committed } from '../observer.ts';
import type { Plan } from '../plan.ts';
import { asWritten } from '../shared-fate/wrong-bytes.ts';

type Change = Pick<Committed, 'value' | 'typed'> & { readonly version: string | null };

/**
 * Checks I16 against the stored values. It does not rely on the change feed, so it also detects changes that bypass the
 * feed.
 */
export function judgeCopy({ world, key, copy }: Watcher, stored: readonly WatchEvent[]): string[] {
  const visible = stored.filter(({ expiresAtMs = Infinity }) => expiresAtMs > startWallMs + world.queue.nowMs);
  const wanted = new Map(visible.filter((one) => key === null || one.key === key).map((one) => [one.key, one]));
  const show = (event: WatchEvent | undefined): string =>
    event === undefined ? 'nothing' : `${JSON.stringify(event.view ?? textOf(event.value))} @${event.version}`;
  return [...new Set([...wanted.keys(), ...copy.keys()])].flatMap((name) => {
    const [has, is] = [show(copy.get(name)), show(wanted.get(name))];
    return has === is ? [] : [`${world.region}: ${name} is ${is}, but a watcher still has ${has}`];
  });
}

/**
 * Checks I16 against the log. A snapshot must equal the state at its cursor, and a response must have exactly the
 * changes between its two cursors.
 */
export function judgeWatch({ world, key, prefix, deliveries, unexpected }: Watcher): string[] {
  const problems = unexpected.map((answer) => `a watch received ${JSON.stringify(answer)}`);
  // After a restore, log indices are reused, so the comparison with the log is skipped.
  if (world.firstLife === null) {
    const history = byKey(
      world.observer.committed
        .filter((one) => (key === null ? one.key.startsWith(prefix) : one.key === key))
        .sort((a, b) => a.index - b.index),
    );
    problems.push(...deliveries.flatMap((delivery) => differences(delivery, history, world.plan)));
  }
  return [...problems, ...repeats(deliveries, world.observer.committed)].map(
    (problem) => `${world.region}: ${problem}`,
  );
}

function differences({ from, to, events }: Delivery, history: ReadonlyMap<string, Committed[]>, plan: Plan): string[] {
  const [starts, ends] = [positionsOf(from, plan), positionsOf(to, plan)];
  const received = byKey(events);
  return [...new Set([...history.keys(), ...received.keys()])].flatMap((key) => {
    // Use the key's final partition. After a split, the new partition continues the log indices of its parent.
    const partition = placementHashOf(key) % ends.length;
    const [start, end] = [starts[partition] ?? 0, ends[partition] ?? 0];
    const between = (history.get(key) ?? []).filter(({ index }) => index > start && index <= end);
    const wanted = from === null ? between.slice(-1).filter(({ isDeleted }) => !isDeleted) : between;
    const got = (received.get(key) ?? []).map(changeOf);
    const list = (changes: readonly Change[]): string => changes.map(text).join(', ') || 'nothing';
    if (end < start) return [`the cursor went back from ${from} to ${to}`];
    if (from === null ? list(got) === list(wanted) : isDelivered(wanted, got)) return [];
    const when = from === null ? `at ${to} ${key} was` : `between ${from} and ${to} ${key} became`;
    return [`${when} ${list(wanted)}, but a watcher received ${list(got)}`];
  });
}

/**
 * Returns true if the changes arrived in order and completely. For a merging type, one event may replace several
 * changes.
 */
function isDelivered(wanted: readonly Change[], got: readonly Change[]): boolean {
  let next = 0;
  for (const change of wanted) {
    const event = got[next];
    if (event !== undefined && text(event) === text(change)) next++;
    else if (!change.typed) return false;
  }
  return next === got.length;
}

/**
 * Finds events that repeat the key's previous event. A merge can change a merging type without changing its version,
 * and even revive it between two deletions, so those versions are checked only against the log.
 */
function repeats(deliveries: readonly Delivery[], committed: readonly Committed[]): string[] {
  const merging = new Set(
    [...byKey(committed.toSorted((a, b) => a.index - b.index)).values()]
      .flatMap((changes) => changes.filter(({ typed }, at) => typed || changes[at + 1]?.typed === true))
      .map(({ key, version }) => `${key}@${version}`),
  );
  const last: Map<string, string> = new Map();
  return deliveries.flatMap(({ from, to, events }) => {
    if (from === null) last.clear();
    return events.flatMap((event) => {
      const said = text(changeOf(event));
      const isRepeat =
        last.get(event.key) === said && event.view === undefined && !merging.has(`${event.key}@${event.version}`);
      last.set(event.key, said);
      return isRepeat ? [`before ${to} a watcher received ${event.key} = ${said} twice`] : [];
    });
  });
}

function changeOf({ value, view, version }: WatchEvent): Change {
  return { value: textOf(value), typed: view !== undefined, version };
}

function text({ value, typed, version }: Change): string {
  return `${typed ? '(merging type)' : asWritten(value)} @${version}`;
}

function byKey<T extends { readonly key: string }>(items: readonly T[]): Map<string, T[]> {
  const groups: Map<string, T[]> = new Map();
  for (const item of items) {
    const group = groups.get(item.key);
    if (group === undefined) groups.set(item.key, [item]);
    else group.push(item);
  }
  return groups;
}

/**
 * Parses a cursor into the last delivered log index of each partition, independently of the code that writes cursors.
 */
function positionsOf(cursor: string | null, { partitionCount, splits }: Plan): number[] {
  if (cursor === null) return [];
  const texts = cursor.slice(cursor.indexOf(':') + 1).split(/[._]/);
  const positions: number[] = [];
  // A partition that the cursor does not list yet starts at the position of the partition that it will split from.
  for (let id = 0, modulus = partitionCount; id < (splits?.count ?? partitionCount); id++) {
    if (id === 2 * modulus) modulus *= 2;
    const part = texts[id] ?? '';
    positions.push(part === '' ? (positions[id - modulus] ?? 0) : Number.parseInt(part, 36));
  }
  return positions;
}
