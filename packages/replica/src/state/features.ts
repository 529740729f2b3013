import { replicaId, type ReplicaId } from '@skerry/base';
import type { Part } from '@skerry/crdt';

/**
 * What this version supports beyond its protocol versions. Nodes announce these names when they connect, and regions announce them
 * through {@link featuresLog}, so that a new command, record or message is used only once every reader supports it. A value type
 * that is added later is a feature under its own name. Append only, because regions announce a count.
 *
 * Version 0.1 has none of these features, and 0.2 has all up to `names`. A 0.2 node uses a feature only if its peers announce it, so
 * a name stays in the list even when this version no longer checks it. `downgrade.ts` says which of the later ones prevent a downgrade.
 */
export const features: readonly string[] = [
  'boundedCounter',
  'placement',
  'spanningTxn',
  'handOff',
  'zones',
  'txnAbroad',
  'split',
  'gossip',
  'names',
  'unreached',
  'epoch',
  'regionStatus',
  'voters',
  'after',
  'safeEviction',
  'idempotency',
  'revisions',
  'flags',
  'lockRegions',
];

/**
 * A partition that uses it has, or has had, a history (see `history/`), keyless leases or flags. Commands can carry an author and a
 * message.
 */
export const revisionsFeature = 'revisions';

/** Registers can have flags, in every region. */
export const flagsFeature = 'flags';

/** A partition that uses it has the commands of `lock-regions/` in its log. Other regions see only ordinary writes. */
export const lockRegionsFeature = 'lockRegions';

/** The IDs of commands and pending writes can carry an idempotency key. Other regions never see it. */
export const idempotencyFeature = 'idempotency';

/**
 * A partition that uses it keeps hiding the incomplete transactions of a lost region, and keeps an evicted region's shares of bounded
 * counters. See `regions/lost-logs.ts` for when it begins to.
 */
export const safeEvictionFeature = 'safeEviction';

/** Regions measure each other's clocks, and nodes report replication progress to their peers. No replicated state depends on it. */
export const regionStatusFeature = 'regionStatus';

/** Nodes and regions agree on the voting regions, and report their positions on request. */
export const votersFeature = 'voters';

/** Nodes wait for `after` before every sub-request, and accept sub-requests that only wait. Nothing of it is stored. */
export const afterFeature = 'after';

/** Causal-context merge: regions join by the dots that each has seen, so none needs another's tombstones. See `joinValues`. */
export const namesFeature = 'names';

/** The features of 0.2, the oldest version that can connect. */
export const featuresOfEveryNode: readonly string[] = features.slice(0, features.indexOf(namesFeature) + 1);

/** Nodes tell each other which members they cannot reach. Nothing of it is stored. */
export const unreachedFeature = 'unreached';

/** Nodes exchange the region's epoch, and accept watch cursors that carry an epoch or a tag of the caller's rights. */
export const epochFeature = 'epoch';

/** Partitions split in two. */
export const splitFeature = 'split';

/** Transactions over several partitions. */
export const spanningFeature = 'spanningTxn';

/** Regions show what such a transaction of another one wrote once all of it is there. */
export const abroadFeature = 'txnAbroad';

/** Members say where they stand and how much they take. */
export const zonesFeature = 'zones';

/**
 * No log has this name. A region tells the others how many features all of its nodes understand: it pulls this log from that
 * number on. `again` is true if the region uses causal-context merge.
 */
export const featuresLog: ReplicaId = replicaId(1);

/** The part of the state header that lists the features in use. */
interface FeaturesInUse {
  features: ReadonlySet<string>;
}

/** The feature is in use here: everybody could read it once, and whoever comes later has to. */
export function noteFeature(name: string, header: FeaturesInUse): void {
  if (!header.features.has(name)) header.features = new Set([...header.features, name]);
}

export function noteUse({ parts }: { readonly parts: readonly Part[] }, header: FeaturesInUse): void {
  for (const part of parts) {
    if (part.type !== 'register') {
      if (features.includes(part.type)) noteFeature(part.type, header);
    } else if (part.flags !== undefined) {
      noteFeature(flagsFeature, header);
      // This changes the header's format, so 0.2 refuses the directory at its start instead of failing on the register later.
      noteFeature(revisionsFeature, header);
    }
  }
}

export function goesByNames({ features: used }: FeaturesInUse): boolean {
  return used.has(namesFeature);
}
