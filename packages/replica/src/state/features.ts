import { replicaId, type ReplicaId } from '@skerry/base';
import type { Part } from '@skerry/crdt';
import type { StateHeader } from './header.ts';

/**
 * What this build understands beyond the versions of its protocols. Nodes tell each other when they connect, and regions by
 * {@link featuresLog}, so that a command, a record or a message that older builds cannot read is used only once everybody can read
 * it. A type of value that came later is a feature by its name. Append only: regions count them.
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
];

/** Regions join by what each has seen, so that none needs the tombstones of another; see `joinValues`. */
export const namesFeature = 'names';

/** Nodes tell each other who lives. */
export const gossipFeature = 'gossip';

/** Partitions split in two. */
export const splitFeature = 'split';

/** Transactions over several partitions. */
export const spanningFeature = 'spanningTxn';

/** Regions show what such a transaction of another one wrote once all of it is there. */
export const abroadFeature = 'txnAbroad';

/** Members say where they stand and how much they take. */
export const zonesFeature = 'zones';

/** Nodes keep what was written without a quorum for partitions that others hold. */
export const handOffFeature = 'handOff';

/**
 * No log has this name. A region tells the others how many features all of its nodes understand: it pulls this log from that
 * number on, which earlier builds read, and do nothing. `again` says that it goes by names.
 */
export const featuresLog: ReplicaId = replicaId(1);

/** The feature is in use here: everybody could read it once, and whoever comes later has to. */
export function noteFeature(name: string, header: StateHeader): void {
  if (!header.features.has(name)) header.features = new Set([...header.features, name]);
}

export function noteUse({ parts }: { readonly parts: readonly Part[] }, header: StateHeader): void {
  for (const { type } of parts) if (features.includes(type)) noteFeature(type, header);
}

export function goesByNames({ features: used }: Pick<StateHeader, 'features'>): boolean {
  return used.has(namesFeature);
}
