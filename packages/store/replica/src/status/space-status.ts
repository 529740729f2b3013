import type { NodeId, RegionId } from '@skerry/base';
import { fullVoters, isPartitionFull } from '../group/space.ts';
import type { Replica } from '../replica.ts';
import type { NodeContext } from '../node/node-context.ts';

/** Records without a counter are measured by a scan, which stops at these limits for each partition. */
const scanCountMax = 1_000;
const scanBytesMax = 1_024 * 1_024;

export type RetentionKind =
  | 'history'
  | 'regionLogs'
  | 'raftLog'
  | 'tombstones'
  | 'expiredValues'
  | 'ledger'
  | 'idempotency'
  | 'pendingWrites';

/** Data that a node keeps besides the current values. */
export interface Retained {
  readonly kind: RetentionKind;
  readonly bytes: number;
  /** True if the measurement stopped early, so that the data takes more than `bytes`. */
  readonly isLowerBound: boolean;
}

export interface SpaceStatus {
  /** `reserve`: only deletes and renewals continue. `stalled`: nothing can be written. */
  readonly disk: 'ok' | 'reserve' | 'stalled';
  /** The partitions that accept no write that needs space, and do not pull from other regions. */
  readonly fullPartitions: readonly number[];
  /** The voters of those partitions whose disk is full. */
  readonly fullNodes: readonly NodeId[];
  /** The partitions that have space again, and catch up by anti-entropy. */
  readonly catchingUp: readonly number[];
  /** Largest first. It is measured only while the disk is full, and null otherwise. */
  readonly retained: readonly Retained[] | null;
  /** The regions that lack entries of the region logs here. */
  readonly laggingRegions: readonly RegionId[];
  /** False if no other node has a replica of this node's partitions. */
  readonly hasPeers: boolean;
}

type Size = Omit<Retained, 'kind'>;

const sizes: Readonly<Record<RetentionKind, (replica: Replica) => Size>> = {
  history: ({ state }) => exactly(state.header.history.bytes),
  regionLogs: ({ state }) => exactly([...state.header.origins.values()].reduce((sum, { bytes }) => sum + bytes, 0)),
  raftLog: ({ log }) => exactly(log.bytes),
  tombstones: (replica) => scanned(replica, 'v'),
  // The index names each value after its time: `X/TIME/KEY`.
  expiredValues: (replica) =>
    scanned(replica, 'X', (name) => replica.state.values.records.storedBytes(name.slice(name.indexOf('/') + 1))),
  ledger: (replica) => scanned(replica, 'o'),
  idempotency: ({ state }) => exactly(state.idempotency.bytes),
  pendingWrites: ({ pending }) => exactly(pending.bytes),
};

export function spaceStatus(nodeContext: NodeContext, hosted: readonly Replica[]): SpaceStatus {
  const full = hosted.filter(isPartitionFull);
  return {
    disk: nodeContext.storageStalled ? 'stalled' : nodeContext.storageFull ? 'reserve' : 'ok',
    fullPartitions: full.map(({ id }) => id),
    fullNodes: [...new Set(full.flatMap(fullVoters))].sort(),
    catchingUp: hosted.filter(({ links }) => links.fullRegion.intake === 'catchingUp').map(({ id }) => id),
    retained: nodeContext.storageFull ? retainedBy(hosted) : null,
    laggingRegions: [...new Set(hosted.flatMap(laggingRegionsOf))].sort(),
    hasPeers: hosted.some(({ divergence }) => divergence.replicas.length > 1),
  };
}

function retainedBy(hosted: readonly Replica[]): Retained[] {
  const all = (Object.keys(sizes) as RetentionKind[]).map((kind) => {
    const parts = hosted.map(sizes[kind]);
    const bytes = parts.reduce((sum, part) => sum + part.bytes, 0);
    return { kind, bytes, isLowerBound: parts.some(({ isLowerBound }) => isLowerBound) };
  });
  return all.filter(({ bytes }) => bytes > 0).sort((a, b) => b.bytes - a.bytes);
}

function laggingRegionsOf({ state, links }: Replica): RegionId[] {
  const stored = [...state.header.origins].filter(([, { bytes }]) => bytes > 0);
  return state.regions.activeRegions().flatMap(({ region, report }) => {
    const positions = links.heartbeats.of(region)?.positions ?? report?.positions;
    return stored.some(([origin, { applied }]) => (positions?.get(origin) ?? 0) < applied) ? [region] : [];
  });
}

function exactly(bytes: number): Size {
  return { bytes, isLowerBound: false };
}

/** Adds up one kind of record. `furtherBytes` gives the size of what a record refers to, from the rest of its name. */
function scanned({ state, nodeContext }: Replica, letter: string, furtherBytes = (_name: string): number => 0): Size {
  const range = state.keys.range(letter);
  let [count, bytes] = [0, 0];
  for (const { key, value } of nodeContext.store.scan({ ...range, limit: scanCountMax })) {
    bytes += key.length + value.length + furtherBytes(key.slice(range.from.length));
    if (++count === scanCountMax || bytes >= scanBytesMax) return { bytes, isLowerBound: true };
  }
  return exactly(bytes);
}
