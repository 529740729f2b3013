import type { ClientId, NodeId, PartitionId, ReplicaId } from '@skerry/base';

/**
 * Layout of the storage's key space. Partition numbers are 4, indices and times 12 hex digits, so that they sort.
 *
 * | key | record |
 * | --- | --- |
 * | `m/node` | last dot and stamp of this replica |
 * | `m/epoch` | the epoch of the region's watch cursors |
 * | `m/admitted` | an index of partition 0 at which all groups had admitted this data directory |
 * | `m/features` | only 0.3 uses it: the features that members and other regions last announced |
 * | `m/version` | the highest cluster version that this node knows, and whether this release created its region |
 * | `m/synchronized` | whether the region has synchronized with another one, as far as this node knows |
 * | `m/history` | this node founded its region with history |
 * | `m/slices` | once a partition has split: which keys each has, as far as this node knows |
 * | `r/P/hard`, `r/P/log`, `r/P/gen`, `r/P/life` | raft's hard state; the point up to which the log was compacted; the active generation; how often the node began to leave the group |
 * | `r/P/resigned` | the term and commit index at which this node last stopped leading with uncommitted entries |
 * | `l/P/INDEX` | log entry with its hash chain |
 * | `w/P/NUMBER` | pending writes that this node got in one turn |
 * | `s/P/G/…` | applied state, generation G: `h` header, `k/KEY` value, `c/CLIENT` session, `c/CLIENT/SEQ` result, `x/TIME/CLIENT` and `z/TIME/CLIENT` sessions by activity, `I/NAME` result by idempotency key, `J/TIME/NAME` its expiry, `Iv/NAME` value that such results share, `Ir/NAME` its references, `Ib/` their total size, `e/LEASE` lease, `y/TIME/LEASE` lease expiry, `q/LEASE/KEY` key on a lease, `L/KEY` lock delay, `M/TIME/KEY` its end, `N/` session index, `t/PAGE` receipts, `t/PAGE/k` their keys, `a/REPLICA/SEQ` copy of a retried write, `o/SEQ` conflict, `n/NODE` member, `p/PARTITION` holders, `f/INDEX` feed, `f/p/KEY` purge of values in the feed, `g/ORIGIN/SEQ` region log, `v/ORIGIN/SEQ/KEY` tombstones by the entry that made them, `b/PAGE` digests, `d/KEY` deletes that are forgotten while a region is out, `r/CLIENT/PAGE` old numbers of a session, `H/REVISION` chunk of the history, `K/KEY\0REVISION` its index, `D/PREFIX` latest deletion without a tombstone, `P/KEY` purge, `m` records that a split took away are still here |
 * | `j/NUMBER` | in folders of format 7 alone: changes of the applied state that are not in their place yet |
 *
 * A snapshot is received into the other generation and becomes the state by one write of `r/P/gen`.
 */
export const nodeRecordKey = 'm/node';
export const epochKey = 'm/epoch';
export const admittedKey = 'm/admitted';
export const versionKey = 'm/version';
export const synchronizedKey = 'm/synchronized';
export const restoredKey = 'm/restored';
/** Present if the last recovery was that of a sole survivor. */
export const survivorKey = 'm/survivor';
export const historyDefaultKey = 'm/history';
export const slicesKey = 'm/slices';

/** The keys of one kind of state record share this many characters (`s/PPPP/G/k`). */
export const stateKindLength = 10;

export function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}

/** False if the range certainly has no record of a user's key: it lies outside the state, or within another kind of record. */
export function mayHoldUserKeys({ from, to }: { readonly from: string; readonly to: string }): boolean {
  if (to <= 's/' || from >= 's0') return false;
  const kind = from.slice(0, stateKindLength);
  return kind.length < stateKindLength || kind.endsWith('k') || !to.startsWith(kind);
}

export interface RaftKeys {
  readonly hard: string;
  readonly log: string;
  readonly generation: string;
  readonly life: string;
  readonly resignation: string;
  readonly entry: (index: number) => string;
  readonly entriesFrom: string;
  readonly entriesTo: string;
}

export function raftKeys(partition: PartitionId): RaftKeys {
  const p = hex(partition, 4);
  return {
    hard: `r/${p}/hard`,
    log: `r/${p}/log`,
    generation: `r/${p}/gen`,
    life: `r/${p}/life`,
    resignation: `r/${p}/resigned`,
    entry: (index) => `l/${p}/${hex(index, 12)}`,
    entriesFrom: `l/${p}/`,
    entriesTo: `l/${p}0`,
  };
}

export interface PendingKeys {
  readonly from: string;
  readonly to: string;
  readonly pack: (number: number) => string;
  /** Inverse of `pack`. */
  readonly numberOf: (key: string) => number;
}

export function pendingKeys(partition: PartitionId): PendingKeys {
  const p = hex(partition, 4);
  return {
    from: `w/${p}/`,
    to: `w/${p}0`,
    pack: (number) => `w/${p}/${hex(number, 12)}`,
    numberOf: (key) => Number.parseInt(key.slice(7), 16),
  };
}

export interface StateKeys {
  /** All of this generation: from <= key < to. */
  readonly from: string;
  readonly to: string;
  readonly header: string;
  readonly unswept: string;
  readonly userFrom: string;
  readonly userTo: string;
  readonly user: (key: string) => string;
  readonly session: (client: ClientId) => string;
  readonly result: (client: ClientId, sequence: number) => string;
  /** Sessions by last activity; those with quorum-less writes, which are kept longer, stand apart under `z`. */
  readonly sessionActive: (atMs: number, client: ClientId | '') => string;
  readonly sessionActiveQuorumless: (atMs: number, client: ClientId | '') => string;
  readonly lease: (lease: string) => string;
  readonly leaseExpiry: (atMs: number, lease: string) => string;
  readonly leaseKeysFrom: (lease: string) => string;
  readonly leaseKeysTo: (lease: string) => string;
  readonly leaseKey: (lease: string, key: string) => string;
  readonly receipts: (page: number) => string;
  readonly receiptKeys: (page: number) => string;
  readonly alias: (replica: ReplicaId, sequence: number) => string;
  readonly conflict: (order: number) => string;
  readonly member: (node: NodeId) => string;
  readonly feed: (index: number) => string;
  /** Among the records of the feed, and after all of its indices. */
  readonly feedPurges: { readonly from: string; readonly to: string };
  /** Entries of an origin's log from this number on. */
  readonly regionLog: (origin: ReplicaId, first: number) => string;
  readonly regionLogEnd: (origin: ReplicaId) => string;
  readonly tombstone: (origin: ReplicaId, sequence: number, key: string) => string;
  readonly digestPage: (page: number) => string;
  readonly legacyTombstone: (key: string) => string;
  /** `x`, `y`, … : the range of one kind of record. */
  readonly range: (letter: string) => { from: string; to: string };
}

export function stateKeys(partition: PartitionId, generation: number): StateKeys {
  const base = `s/${hex(partition, 4)}/${generation}/`;
  return {
    from: base,
    to: `s/${hex(partition, 4)}/${generation}0`,
    header: `${base}h`,
    unswept: `${base}m`,
    userFrom: `${base}k/`,
    userTo: `${base}k0`,
    user: (key) => `${base}k/${key}`,
    session: (client) => `${base}c/${client}`,
    result: (client, sequence) => `${base}c/${client}/${hex(sequence, 12)}`,
    sessionActive: (atMs, client) => `${base}x/${hex(atMs, 12)}/${client}`,
    sessionActiveQuorumless: (atMs, client) => `${base}z/${hex(atMs, 12)}/${client}`,
    lease: (lease) => `${base}e/${lease}`,
    leaseExpiry: (atMs, lease) => `${base}y/${hex(atMs, 12)}/${lease}`,
    leaseKeysFrom: (lease) => `${base}q/${lease}/`,
    leaseKeysTo: (lease) => `${base}q/${lease}0`,
    leaseKey: (lease, key) => `${base}q/${lease}/${key}`,
    receipts: (page) => `${base}t/${hex(page, 12)}`,
    receiptKeys: (page) => `${base}t/${hex(page, 12)}/k`,
    alias: (replica, sequence) => `${base}a/${hex(replica, 12)}/${hex(sequence, 12)}`,
    conflict: (order) => `${base}o/${hex(order, 12)}`,
    member: (node) => `${base}n/${node}`,
    feed: (index) => `${base}f/${hex(index, 12)}`,
    feedPurges: { from: `${base}f/p/`, to: `${base}f/p0` },
    regionLog: (origin, first) => `${base}g/${hex(origin, 12)}/${hex(first, 12)}`,
    regionLogEnd: (origin) => `${base}g/${hex(origin, 12)}0`,
    tombstone: (origin, sequence, key) => `${base}v/${hex(origin, 12)}/${hex(sequence, 12)}/${key}`,
    digestPage: (page) => `${base}b/${hex(page, 2)}`,
    legacyTombstone: (key) => `${base}d/${key}`,
    range: (letter) => ({ from: `${base}${letter}/`, to: `${base}${letter}0` }),
  };
}
