import type { ClientId, NodeId, PartitionId, ReplicaId } from '@skerry/base';

/**
 * The layout of the storage key space. Partition numbers (P) have 4 hex digits, and indices and times have 12, so that
 * keys sort numerically.
 *
 * The node:
 * - `m/node`: the node's last dot and timestamp
 * - `m/epoch`: the epoch of the region's watch cursors
 * - `m/admitted`: an index of partition 0 at which all groups had admitted this data directory
 * - `m/features`: the features that members and other regions last announced (0.3 only)
 * - `m/version`: the highest cluster version that this node knows, and whether this release created its region
 * - `m/synchronized`: whether the region has synchronized with another one, as far as this node knows
 * - `m/standing`: whether the region was removed from its cluster, as far as this node knows
 * - `m/restored`, `m/survivor`: the last recovery, from a backup or as a sole survivor
 * - `m/history`: present if this node founded its region with history
 * - `m/times`: the node's estimates of the cluster times, which include idle time
 * - `m/clock`: the wall-clock time that the node last trusted, stored hourly
 * - `m/slices`: after a split, the hash range of each partition, as far as this node knows
 *
 * Each partition:
 * - `r/P/hard`: Raft's hard state
 * - `r/P/log`: the point up to which the log was compacted
 * - `r/P/gen`: the active generation of the applied state
 * - `r/P/life`: how many times the node has begun to leave the group
 * - `r/P/resigned`: the term and commit index at which this node last stopped leading with uncommitted entries
 * - `r/P/diverged`: present while the state is known to differ from the majority's, with the index at which it did
 * - `l/P/INDEX`: a log entry with its hash chain
 * - `w/P/NUMBER`: the pending writes that this node received in one turn
 * - `j/NUMBER`: changes of the applied state that are not yet under their own keys (storage format 7 only)
 *
 * The applied state, under `s/P/G/`, where G is the generation:
 * - `h`: the header, with its parts `h/d` and `h/r`
 * - `k/KEY`: a value
 * - `E/DEADLINE/KEY`, `X/TIME/KEY`: a value by its deadline, and an expired value by the cluster time at which it was hidden
 * - `c/CLIENT`, `c/CLIENT/SEQ`: a retry record, and the result of one of its commands
 * - `x/TIME/CLIENT`, `z/TIME/CLIENT`: retry records by last activity
 * - `r/CLIENT/PAGE`: the old sequence numbers of a retry record
 * - `U/CLIENT/UPLOAD/PART`: a staged part of a restore
 * - `I/NAME`, `J/TIME/NAME`: a result by idempotency key, and its expiry
 * - `Iv/NAME`, `Ir/NAME`, `Ib/`: a value that such results share, its references, and the total size of these values
 * - `Ge/`, `Gp/ERA`, `Gq/ERA`: the Paxos records of global calls, and the calls of an open and a deferred proposal
 * - `Gd/ERA/SEQ`, `Go/NAME/KEY`, `Gt/TIME/NAME/KEY`: the outcome of a global write, and its indexes
 * - `Gu/TIME/NAME/KEY`: replaces `Gt` for an outcome without an idempotency key
 * - `Gw/NAME/KEY`: a global write that this region has requested, until its commit
 * - `Gv/NAME`, `Gr/NAME`, `Gh/`, `Gb/`: a value that those outcomes share, its references, their horizon, and their size
 * - `e/LEASE`, `y/TIME/LEASE`, `q/LEASE/KEY`: a lease, its expiry, and a key attached to it
 * - `Y/TIME/PAGE`: renewed leases that expire at that time, in place of their `y` records
 * - `L/KEY`, `M/TIME/KEY`: a lock delay, and its expiry
 * - `N/`: the index of Consul sessions
 * - `t/PAGE`, `t/PAGE/k`: receipts, and their keys
 * - `a/REPLICA/SEQ`: a duplicate of a retried write
 * - `l/ATTEMPT`, `i/ATTEMPT`, `u/NUMBER`: a prepared cross-partition transaction, its decision, and a waiting command
 * - `o/SEQ`: a record of the conflict ledger
 * - `n/NODE`: a member
 * - `p/PARTITION`: the nodes that host a partition
 * - `f/INDEX`, `f/p/KEY`: the watch feed, and a purge of values in it
 * - `g/ORIGIN/SEQ`: a region log
 * - `w/ORIGIN/SEQ`: an entry of another region's log that is held back for a cross-partition transaction
 * - `v/ORIGIN/SEQ/KEY`: tombstones, by the region-log entry that created them
 * - `b/PAGE`: anti-entropy digests
 * - `T/KEY`: the delete of a key that an evicted region may have overwritten
 * - `d/KEY`: a legacy tombstone, for a delete that was collected while a region is evicted
 * - `H/REVISION`, `K/KEY\0REVISION`: a chunk of the history, and its index
 * - `Hf/PREFIX`, `Hs/CHUNK`: the oldest revision that the history has of a prefix, and a sampled change
 * - `D/PREFIX`: the latest deletion without a tombstone, and with a final `\0` a summary of expired keys
 * - `P/KEY`: a purge
 * - `m`: present until the records that a split moved to the other half are deleted
 *
 * A node receives a snapshot into the inactive generation, and activates it with one write of `r/P/gen`.
 */
export const nodeRecordKey = 'm/node';
export const epochKey = 'm/epoch';
export const admittedKey = 'm/admitted';
export const versionKey = 'm/version';
export const synchronizedKey = 'm/synchronized';
export const standingKey = 'm/standing';
export const restoredKey = 'm/restored';
/** Present if the last recovery was that of a sole survivor. */
export const survivorKey = 'm/survivor';
/** Present while a restored node waits for the election of the newest copies. */
export const restoreWaitKey = 'm/restore-wait';
export const directoryKey = 'm/directory';
export const outdatedKey = 'm/outdated';
export const historyConflictKey = 'm/conflict';
export const historyDefaultKey = 'm/history';
export const timesKey = 'm/times';
export const trustedTimeKey = 'm/clock';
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

/** The storage keys of one partition's Raft state and log. */
export interface RaftKeys {
  readonly hardState: string;
  readonly log: string;
  readonly generation: string;
  readonly leaveCount: string;
  readonly resignation: string;
  readonly diverged: string;
  readonly entry: (index: number) => string;
  readonly entriesFrom: string;
  readonly entriesTo: string;
}

export function raftKeys(partition: PartitionId): RaftKeys {
  const p = hex(partition, 4);
  return {
    hardState: `r/${p}/hard`,
    log: `r/${p}/log`,
    generation: `r/${p}/gen`,
    leaveCount: `r/${p}/life`,
    resignation: `r/${p}/resigned`,
    diverged: `r/${p}/diverged`,
    entry: (index) => `l/${p}/${hex(index, 12)}`,
    entriesFrom: `l/${p}/`,
    entriesTo: `l/${p}0`,
  };
}

/** The storage keys of one partition's pending writes. A pack holds the writes of one turn. */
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

/** The storage keys of one generation of a partition's applied state. The top of this file lists the records. */
export interface StateKeys {
  /** The range of the whole generation: `from` <= key < `to`. */
  readonly from: string;
  readonly to: string;
  readonly header: string;
  /** Parts of the header (`state/stored-header.ts`). */
  readonly directory: string;
  readonly reports: string;
  readonly splitCleanup: string;
  readonly userFrom: string;
  readonly userTo: string;
  readonly user: (key: string) => string;
  readonly retryRecord: (client: ClientId) => string;
  readonly result: (client: ClientId, sequence: number) => string;
  /**
   * Retry records by last activity. Retry records with quorum-less writes are kept longer, so they have their own index under
   * `z`.
   */
  readonly retryActivity: (atMs: number, client: ClientId | '') => string;
  readonly quorumlessRetryActivity: (atMs: number, client: ClientId | '') => string;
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
  /** The purge records lie within the feed's key range, after all of its indices. */
  readonly feedPurges: { readonly from: string; readonly to: string };
  /** The record of an origin's log whose entries begin at number `first`. */
  readonly regionLog: (origin: ReplicaId, first: number) => string;
  readonly regionLogEnd: (origin: ReplicaId) => string;
  readonly tombstone: (origin: ReplicaId, sequence: number, key: string) => string;
  readonly digestPage: (page: number) => string;
  readonly legacyTombstone: (key: string) => string;
  /** The key range of one kind of record, such as `x` or `y`. */
  readonly range: (letter: string) => { from: string; to: string };
}

export function stateKeys(partition: PartitionId, generation: number): StateKeys {
  const base = `s/${hex(partition, 4)}/${generation}/`;
  return {
    from: base,
    to: `s/${hex(partition, 4)}/${generation}0`,
    header: `${base}h`,
    directory: `${base}h/d`,
    reports: `${base}h/r`,
    splitCleanup: `${base}m`,
    userFrom: `${base}k/`,
    userTo: `${base}k0`,
    user: (key) => `${base}k/${key}`,
    retryRecord: (client) => `${base}c/${client}`,
    result: (client, sequence) => `${base}c/${client}/${hex(sequence, 12)}`,
    retryActivity: (atMs, client) => `${base}x/${hex(atMs, 12)}/${client}`,
    quorumlessRetryActivity: (atMs, client) => `${base}z/${hex(atMs, 12)}/${client}`,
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
