import type { CancelMessage, FeaturesMessage } from './messages.ts';

/*
 * The words with which a client and a node announce what they support. Both sides reject a field that they do not know, so each
 * side uses a new field only after the other has announced it.
 */

/** The client of 0.8 cancels these two reserved request IDs after its hello. The second one asks for the node's features. */
export const knowsLaterTypes: CancelMessage = { kind: 'cancel', requestId: 0xffff_ffff };
export const knowsAddedFields: CancelMessage = { kind: 'cancel', requestId: 0xffff_fffe };

/** A client lists these before its first request. Without them, a node of 0.8 would omit fields from its responses. */
export const clientFeatures: readonly string[] = ['schemas', 'indirect', 'details', 'rules', 'expiry', 'maps'];

/** A client of 0.9 or later lists this too. It sends `regions: 1` with a removal that must not look for writes in other regions, and reads `parked`. */
export const removalsFeature = 'removals';

/** True for the features of a client of 0.4 to 0.6, which cannot decode today's responses. */
export function isOutdatedClient(features: readonly string[]): boolean {
  return features.includes('schemas') && !features.includes('maps');
}

/** The node accepts `regions: 'global'`, and the tickets of global writes. A node before 0.8 does not list it. */
export const globalFeature = 'global';

/** The node accepts the fields `oneWinner` and `lockTtlMs`, and global transactions. A node before 0.9 does not list it. */
export const conditionsFeature = 'conditions';

/** A conditional write without a scope must be sent as a global call, because the cluster has several regions (I38). */
export const globalConditionsFeature = 'globalConditions';

/** The node's region was removed from its cluster. It serves reads and refuses writes, so the client should fail over. */
export const regionRemovedFeature = 'removed';

/**
 * A client that knows {@link regionRemovedFeature} sets this header on its upgrade request. A removed region refuses all
 * other connections, so that those clients fail over too.
 */
export const knowsRemovalHeader = 'x-skerry-knows-removal';

/**
 * Tells a connection with a JWT that the node accepts the message `token`. The value is the node's wall clock, which
 * decides when a token expires. The time in the welcome message is the region's cluster time, which comes from a
 * different clock.
 */
export function renewalField(unixMs: number): string {
  return `renewal=${unixMs}`;
}

/** The node's wall clock; null if the connection's token cannot be renewed. */
export function renewalTimeIn(features: readonly string[]): number | null {
  const field = features.find((feature) => /^renewal=\d+$/.test(feature));
  return field === undefined ? null : Number(field.split('=')[1]);
}

/** The features that every node lists. Clients of 0.8 test for them. */
export const nodeFeatures: FeaturesMessage = {
  kind: 'features',
  features: [
    'after',
    'regions',
    'history',
    'whole',
    'force',
    'afterRevisions',
    'rules',
    'expiry',
    'localWatch',
    'maps',
    'typedSteps',
    'restore',
    globalFeature,
    conditionsFeature,
  ],
};
