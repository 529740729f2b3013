import type { Name, Writer } from '../names.ts';
import { isSpent, slotOf, type Call, type Stored, type ValueType } from '../records.ts';
import type { Region } from '../region.ts';
import type { Stamp } from '../stamps.ts';
import type { Write } from '../write.ts';

/** A client's request. */
export type Request =
  | { readonly type: 'register'; readonly action: 'set'; readonly value: string | number }
  /** With `isBlind`, the client has not read the existing values, so it replaces none of them. */
  | { readonly type: 'siblings'; readonly action: 'set'; readonly value: string | number; readonly isBlind: boolean }
  | { readonly type: 'set'; readonly action: 'add' | 'remove'; readonly value: string | number }
  | { readonly type: 'flag'; readonly action: 'enable' | 'disable' }
  | { readonly type: 'counter'; readonly action: 'add'; readonly value: number }
  | { readonly type: 'counter'; readonly action: 'reset' }
  /** `compact` replaces all existing changes with a single change. */
  | { readonly type: 'document'; readonly action: 'change' | 'compact'; readonly value: string | number }
  | { readonly type: 'key'; readonly action: 'delete' };

/** A write, together with the operations that its writer had seen. Only the checker reads the added fields. */
export interface WitnessedWrite extends Write {
  /** The operations that this write replaces. */
  readonly saw: ReadonlySet<Call>;
  /** All operations that had taken effect on the key where this write was made. */
  readonly after: ReadonlySet<Call>;
}

/** One record in a node's view of a key. */
export interface Sight {
  /** Null for a pending delete. */
  readonly record: Stored | null;
  readonly stamp: Stamp;
  /** The write that created the record, if that write is still pending. */
  readonly held: WitnessedWrite | null;
}

export type Sights = ReadonlyMap<Name, Sight>;

/**
 * Returns a node's view of a key: the committed records in `base`, overlaid with the node's pending writes. Also
 * returns those pending writes, as `waiting`.
 */
export function look(
  base: Region,
  key: number,
  held: readonly WitnessedWrite[],
): { sights: Sights; waiting: WitnessedWrite[] } {
  const sights = new Map<Name, Sight>();
  for (const [name, record] of base.key(key).living) sights.set(name, { record, stamp: record.stamp, held: null });
  const waiting: WitnessedWrite[] = [];
  for (const write of held) {
    if (write.key !== key || base.outcomes.has(write.call) || waiting.some(({ call }) => call === write.call)) continue;
    waiting.push(write);
    layOn(sights, write);
  }
  return { sights, waiting };
}

function layOn(sights: Map<Name, Sight>, write: WitnessedWrite): void {
  const { name, stamp, deed, makes, adds } = write;
  for (const one of write.takes) sights.delete(one);
  const isOvertaken = (other: Call): boolean => write.overtakes.some((one) => one.call === other);
  for (const [one, { held }] of sights) if (held !== null && isOvertaken(held.call)) sights.delete(one);
  for (const [one, cut] of write.resets) {
    const sight = sights.get(one);
    if (sight?.record?.kind === 'total')
      sights.set(one, { ...sight, record: { ...sight.record, cut, singles: new Map() } });
  }
  if (write.removes === 'key') sights.set(name, { record: null, stamp, held: write });
  else if (makes !== null) sights.set(name, { record: { ...makes, stamp, deed }, stamp, held: write });
  else if (adds !== 0) {
    const none = { count: 0, sum: 0 };
    const total = {
      log: 0 as Writer,
      count: 1,
      sum: adds,
      cut: none,
      singles: new Map(),
      last: name,
      isClosed: false,
      deeds: [deed],
    };
    const record: Stored = { kind: 'total', type: 'counter', ...total, stamp };
    sights.set(name, { record, stamp, held: write });
  }
}

/** Returns the key's type. If records of several types exist, the latest record decides. */
export function typeAt(sights: Sights): ValueType | null {
  let latest: Sight | null = null;
  for (const sight of sights.values()) {
    if (sight.record === null || isSpent(sight.record)) continue;
    if (latest === null || sight.stamp > latest.stamp) latest = sight;
  }
  return latest?.record?.type ?? null;
}

/** The effect of a request on a node's view of a key. */
export interface Meaning {
  readonly makes: Write['makes'];
  readonly adds: number;
  /** The records that the request replaces. */
  readonly over: readonly (readonly [Name, Sight])[];
  readonly removes: Write['removes'];
}

/** Returns the effect of a request on the view `sights`, or null if the request has no effect. */
export function meaningOf(request: Request, sights: Sights): Meaning | null {
  const those = (test: (record: Stored | null) => boolean): [Name, Sight][] =>
    [...sights].filter(([, { record }]) => test(record));
  const { type } = request;
  const isOfType = (record: Stored | null): boolean => record?.type === type;
  const isDelete = (record: Stored | null): boolean => record === null;
  const item = (value: string | number | null, begun: readonly Name[] = []): Write['makes'] =>
    type === 'key' ? null : { kind: 'item', type, value, begun };
  const plain = { adds: 0, removes: null };
  switch (request.type) {
    case 'register':
      return { ...plain, makes: item(request.value), over: those((one) => isOfType(one) || isDelete(one)) };
    case 'siblings':
      return { ...plain, makes: item(request.value), over: request.isBlind ? [] : those(isOfType) };
    case 'set': {
      const same = those((one) => isOfType(one) && one?.kind === 'item' && one.value === request.value);
      if (request.action === 'add') return { ...plain, makes: item(request.value), over: same };
      if (same.length === 0) return null;
      const marks = those((one) => isDelete(one) || (isOfType(one) && isMark(one)));
      return { makes: item(null), adds: 0, removes: 'parts', over: [...same, ...marks] };
    }
    case 'flag':
      if (request.action === 'enable')
        return { ...plain, makes: item('on'), over: those((one) => isOfType(one) && !isMark(one)) };
      return { makes: item(null), adds: 0, removes: 'parts', over: those((one) => isOfType(one) || isDelete(one)) };
    case 'counter':
      if (request.action === 'add') return { ...plain, makes: null, adds: request.value, over: [] };
      return { makes: item(null), adds: 0, removes: 'parts', over: those((one) => isOfType(one) || isDelete(one)) };
    case 'document': {
      const changes = those(isOfType);
      if (request.action === 'compact' && changes.length === 0) return null;
      const begun = changes.flatMap(([, { record }]) => (record?.kind === 'item' ? record.begun : []));
      const over = request.action === 'compact' ? changes : [];
      return { ...plain, makes: item(request.value, [...new Set(begun)]), over };
    }
    case 'key':
      return { makes: null, adds: 0, removes: 'key', over: [...sights] };
  }
}

function isMark(record: Stored | null): boolean {
  return record !== null && record.type !== 'register' && slotOf(record) !== null;
}
