import type { Answer } from '@skerry/api';
import type { CancelMessage, FeaturesMessage } from './messages.ts';

/*
 * Fields that were added to this protocol version after 0.2. Both sides reject a field that they do not know, so each side
 * uses one only after the other has announced it.
 */

/** A client announces that it can read the added response fields. Older nodes ignore the cancellation of an unused request ID. */
export const knowsAddedFields: CancelMessage = { kind: 'cancel', requestId: 0xffff_fffe };

/** The node accepts an `After` record on every operation, and sets `behind` on every response that shows state. */
export const afterFeature = 'after';

/** The node accepts `regions` on a request. Responses have `replicatedTo` only in reply to it. */
export const regionsFeature = 'regions';

/** The node accepts `message` on a write, `flags` in a transaction, and the operations on the history. */
export const historyFeature = 'history';

/** The node accepts `whole` on a watch. Responses have that field only in reply to it. */
const wholeFeature = 'whole';

/** The node refuses a change of members that would cost a quorum, and accepts `force` to override that. */
const forceFeature = 'force';

/** The node accepts `afterRevisions` on a query of the history. */
const afterRevisionsFeature = 'afterRevisions';

/** The client knows the code `SCHEMA_VIOLATION`. It announces this before its first write. */
export const schemasFeature = 'schemas';

/** A client knows the codes `PROTECTED` and `FROZEN`. A node accepts `bypass` on a write, and `toDelete` on a listing. */
export const rulesFeature = 'rules';

/** A client can read the deadlines in responses. A node accepts `expire`, `expiry` on a write, and `withExpired` on a listing. */
export const expiryFeature = 'expiry';

/** The node accepts the steps `read` and `update` in a transaction. Responses have `view` and `short` only in reply to them. */
const typedStepsFeature = 'typedSteps';

/** The node accepts the operation `restore`. */
const restoreFeature = 'restore';

/** A client can read maps, and the `field` of a conflict. A node accepts reads and updates of maps. */
export const mapsFeature = 'maps';

/** The peer knows `stages` and `minBakeMs` of a protection. They came in the same release as maps, so one announcement covers both. */
export const fixedStagesFeature: string = mapsFeature;

/** The node accepts `pendingKeys` on a watch. Events have `pending` only in reply to it. */
const localWatchFeature = 'localWatch';

/** The node accepts `regions: 'global'`, and the tickets of global writes. Only such writes fail with `OUTCOME_UNKNOWN`. */
export const globalFeature = 'global';

/** The node accepts `prefix` on `historyStatus`. It came in the same release as global calls, so one announcement covers both. */
export const historyPrefixFeature: string = globalFeature;

/** The client can read `indirect` and `nonVoting` in the status of a region. It announces this before it first requests the regions. */
export const indirectFeature = 'indirect';

/** The node's region was removed from its cluster. It serves reads and refuses writes, so the client should fail over. */
export const regionRemovedFeature = 'removed';

/**
 * A client that knows {@link regionRemovedFeature} sets this header on its upgrade request. Other clients fail over only if their
 * connections are refused, so a removed region refuses them.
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

/** A node's reply to {@link knowsAddedFields}: the request fields that it accepts. */
export const nodeFeatures: FeaturesMessage = {
  kind: 'features',
  features: [
    afterFeature,
    regionsFeature,
    historyFeature,
    wholeFeature,
    forceFeature,
    afterRevisionsFeature,
    rulesFeature,
    expiryFeature,
    localWatchFeature,
    mapsFeature,
    typedStepsFeature,
    restoreFeature,
    globalFeature,
  ],
};

/** Returns the response as a client that has not announced {@link indirectFeature} can read it. A relayed region stays `up`. */
export function withoutIndirect<A extends Answer>(answer: A): A {
  if (answer.kind !== 'regions') return answer;
  return { ...answer, regions: answer.regions.map(({ indirect: _, nonVoting: __, ...known }) => known) };
}

/** Returns the response as a client of 0.6 or earlier can read it. Such a client can resolve the ticket of a transaction with typed steps. */
export function withoutTypedResults<A extends Answer>(answer: A): A {
  if (answer.kind !== 'txn') return answer;
  const { short: _, ...known } = answer;
  return { ...known, results: answer.results.map(({ view: __, ...result }) => result) } as Answer as A;
}

/** Returns the response as a client of 0.1 or 0.2 can read it. */
export function withoutAddedFields<A extends Answer>(answer: A): A {
  if (answer.kind === 'regions')
    return { ...answer, regions: answer.regions.map(({ unconfirmed: _, synchronized: __, ...known }) => known) };
  if (answer.kind === 'lease' && 'revision' in answer) {
    const { revision: _, ...rest } = answer;
    return rest as A;
  }
  if (answer.kind === 'list' && answer.entries.some(({ flags }) => flags !== undefined))
    return withoutAddedFields({ ...answer, entries: answer.entries.map(({ flags: _, ...known }) => known) });
  if ('stalenessMs' in answer) {
    const { stalenessMs: _, ...rest } = answer;
    return withoutAddedFields(rest as A);
  }
  if (answer.kind === 'key' || !('behind' in answer)) return answer;
  const { behind: _, ...known } = answer;
  return known as A;
}
