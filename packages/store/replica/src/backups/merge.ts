import { compareText, partitionId } from '@skerry/base';
import {
  applyOperation,
  compareStamps,
  DotAliases,
  equalDots,
  joinValues,
  stampMax,
  type CausalContext,
  type Discarded,
  type Operation,
  type Value,
} from '@skerry/crdt';
import type { StorageReader, StorageWrite } from '../ports/storage.ts';
import { aliasOfAttempt } from '../state/offline/duplicate-writes.ts';
import { decoded } from '../state/encoding/record.ts';
import { hasKey } from '../state/splits/slice.ts';
import { decodeAttributedValue, keptAttributes } from '../state/history/attributes.ts';
import { withoutStaleEffects } from '../state/values/exchanged.ts';
import { encodeKeyRecord } from '../state/values/key-record.ts';
import { stateKeys } from '../store/keys.ts';
import { MemoryStorage } from '../store/memory-storage.ts';
import type { StoredPartition } from './stored-values.ts';
import type { Halted } from '../node/out-of-service.ts';
import { knowledgeLayout, savedWriteLayout, type Knowledge, type SavedWrite } from './saved-state.ts';

/** One replica in a local backup. It owns the keys whose hash modulo `modulus` is `partition`. */
export interface SavedReplica {
  readonly partition: number;
  readonly modulus: number;
  readonly halt: (Pick<Halted, 'keys' | 'keyCount'> & { readonly origins: readonly string[] }) | null;
  /** From `storedKnowledge`. */
  readonly knowledge: Uint8Array;
  /** From `storedStates`, by key. */
  readonly states: ReadonlyMap<string, Uint8Array>;
}

export interface MergeInput {
  readonly replicas: readonly SavedReplica[];
  /** The encoded pending writes of all nodes. */
  readonly pending: readonly Uint8Array[];
  /** The keys with a bad write. Each is merged only from the replicas that have not applied that write, and without pending writes. */
  readonly without: ReadonlySet<string>;
}

/** The merged values, as a single partition. */
export interface MergedReplicas {
  readonly view: StorageReader;
  readonly partition: StoredPartition;
  /** The keys with concurrent writes, of which the merge has discarded one. */
  readonly conflictKeys: readonly string[];
  /** The keys of `without` that no replica has halted at, and that are therefore left out entirely. */
  readonly omittedKeys: readonly string[];
}

/** Merging a key has thrown, so it may have the bad write. */
export class MergeError extends Error {
  readonly key: string;

  constructor(key: string, cause: unknown) {
    super(`cannot merge the key ${JSON.stringify(key)}`, { cause });
    this.key = key;
  }
}

/** The knowledge of one replica, or of several together. */
interface Side extends Knowledge {
  readonly seen: (key: string) => CausalContext;
  /** The results of {@link union} with other sides. All keys of a partition share them. */
  readonly unions: Map<Side, Side>;
}

interface Source extends SavedReplica {
  readonly side: Side;
}

/**
 * Merges replicas of any regions by causal context, as anti-entropy does, and then applies the pending writes that none of them has
 * settled. Each write counts once however many replicas have it, and a key that one replica has deleted does not return from another.
 */
export function mergeReplicas({ replicas, pending, without }: MergeInput): MergedReplicas {
  const sources = replicas.map((one): Source => ({ ...one, side: sideOf(decoded(knowledgeLayout, one.knowledge)) }));
  const writes = new Map<string, SavedWrite[]>();
  for (const bytes of pending) {
    const write = decoded(savedWriteLayout, bytes);
    const ofKey = writes.get(write.key) ?? [];
    writes.set(write.key, ofKey);
    ofKey.push(write);
  }
  const names = new Set(writes.keys());
  for (const { states } of sources) for (const key of states.keys()) names.add(key);
  const keys = stateKeys(partitionId(0), 0);
  const records: StorageWrite[] = [];
  const [conflictKeys, omittedKeys] = [[] as string[], [] as string[]];
  for (const key of [...names].sort(compareText)) {
    const owners = sources.filter(({ partition, modulus }) => hasKey({ id: partitionId(partition), modulus }, key));
    const isBad = without.has(key);
    const chosen = isBad ? beforeBadWrite(key, owners) : owners;
    if (isBad && chosen.length === 0) omittedKeys.push(key);
    try {
      const { record, hasConflict } = mergeKey(key, chosen, isBad ? [] : (writes.get(key) ?? []));
      if (record !== null) records.push({ key: keys.user(key), value: record });
      if (hasConflict) conflictKeys.push(key);
    } catch (error) {
      throw new MergeError(key, error);
    }
  }
  const view = new MemoryStorage();
  view.enqueue(records);
  view.flushOne();
  const partition = { partition: 0, applied: 0, keys, modulus: 0, owns: () => true };
  return { view, partition, conflictKeys, omittedKeys };
}

/**
 * The replicas that cannot have applied the bad write to `key`, because they have no more writes of its region of origin than the
 * replicas that halted at it. A halt lists only its first keys.
 */
function beforeBadWrite(key: string, owners: readonly Source[]): Source[] {
  const naming = owners.filter(({ halt }) => halt?.keys.includes(key));
  const halted = naming.length > 0 ? naming : owners.filter(({ halt }) => halt && halt.keyCount > halt.keys.length);
  // An entry can have the writes of several regions. If all halts name some region, the bad write comes from there.
  const common =
    halted[0]?.halt?.origins.filter((one) => halted.every(({ halt }) => halt?.origins.includes(one))) ?? [];
  const safeByOrigin = new Map<string, Side>();
  for (const { halt, side } of halted)
    for (const origin of common.length > 0 ? common : (halt?.origins ?? []))
      safeByOrigin.set(origin, union(safeByOrigin.get(origin) ?? side, side));
  if (safeByOrigin.size === 0) return halted;
  const isSafe = ({ side }: Source): boolean =>
    [...safeByOrigin].every(([origin, safe]) =>
      side.context
        .minus(safe.context)
        .replicas()
        .every((writer) => (side.replicaRegions.get(writer) ?? origin) !== origin),
    );
  return owners.filter(isSafe);
}

function mergeKey(
  key: string,
  sources: readonly Source[],
  writes: readonly SavedWrite[],
): { readonly record: Uint8Array | null; readonly hasConflict: boolean } {
  const inputs = sources.map(({ side, states }) => {
    const bytes = states.get(key);
    return { side, stored: bytes === undefined ? null : decodeAttributedValue(bytes) };
  });
  let value = inputs[0]?.stored?.value ?? null;
  let known = inputs[0]?.side ?? null;
  let hasConflict = false;
  for (const { side, stored } of inputs.slice(1)) {
    const joined = join(key, { value, side: known ?? side }, { value: stored?.value ?? null, side });
    value = joined.value;
    known = union(known ?? side, side);
    hasConflict ||= joined.hasConflict;
  }
  for (const op of unsettledOperations(writes, known?.context ?? null)) {
    const { state, discarded } = applyOperation(value, op, known?.context ?? null);
    value = state;
    hasConflict ||= discarded.length > 0;
  }
  if (value === null) return { record: null, hasConflict };
  const merged = value;
  const attributes = inputs.map(({ stored }) => keptAttributes(merged, stored)).find((one) => one !== undefined);
  return { record: encodeKeyRecord({ value, lease: null, given: null, attributes }), hasConflict };
}

interface KnownValue {
  readonly value: Value | null;
  readonly side: Side;
}

function join(key: string, a: KnownValue, b: KnownValue): { value: Value | null; hasConflict: boolean } {
  const { own, other } = withoutStaleEffects(a.side, b.side, { own: a.value, other: b.value });
  const [seenByA, seenByB] = [a.side.seen(key), b.side.seen(key)];
  const { state, discarded } = joinValues(
    { value: own, seen: seenByA, collected: a.side.collected },
    { value: other, seen: seenByB, collected: b.side.collected },
  );
  // A register that both sides have seen was replaced in the ordinary way, or is in the conflict ledger.
  const isNews = ({ loser }: Discarded): boolean =>
    loser.type !== 'register' || !seenByA.has(loser.dot) || !seenByB.has(loser.dot);
  return { value: state, hasConflict: discarded.some(isNews) };
}

/** One attempt of each pending write that is not in `settled`, in the order of their timestamps. */
function unsettledOperations(writes: readonly SavedWrite[], settled: CausalContext | null): Operation[] {
  if (writes.length === 0) return [];
  const isSettled = ({ op }: SavedWrite): boolean => settled?.has(op.dot) === true;
  const firstAttempts = new Map(writes.filter(isSettled).map(({ name, op }) => [name, op]));
  const aliases = new DotAliases();
  const operations: Operation[] = [];
  const unsettled = writes.filter((write) => !isSettled(write)).sort((a, b) => compareStamps(a.op.stamp, b.op.stamp));
  for (const { name, op } of unsettled) {
    const first = firstAttempts.get(name);
    if (first === undefined) {
      firstAttempts.set(name, op);
      operations.push(op);
    } else if (!equalDots(first.dot, op.dot) && !aliases.has(op.dot)) aliases.add(aliasOfAttempt(op, first));
  }
  return operations.map((op) => aliases.rename(op));
}

function sideOf(knowledge: Knowledge): Side {
  return { ...knowledge, seen: knowledge.takenAway.seenWith(knowledge.context), unions: new Map() };
}

function union(a: Side, b: Side): Side {
  const cached = a.unions.get(b);
  if (cached !== undefined) return cached;
  const [context, takenAway] = [a.context.clone(), a.takenAway.clone()];
  context.merge(b.context);
  takenAway.merge(b.takenAway);
  const newer = a.clusterVersion.release > b.clusterVersion.release ? a : b;
  const both = sideOf({ ...newer, context, takenAway, collected: stampMax(a.collected, b.collected) });
  a.unions.set(b, both);
  return both;
}
