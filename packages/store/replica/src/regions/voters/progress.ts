import type { LogPosition, Proof, RoundPurpose } from '../frames/link-message.ts';
import { coversMark } from '../../state/global/global-state.ts';
import type { ReplicaContext } from '../../group/replica-context.ts';

/** How far a region's state of a partition has come, or must come. */
export interface Progress {
  readonly positions: readonly LogPosition[];
  readonly proof?: Proof | undefined;
}

/** True for the rounds of global calls, in which both sides send their state and wait for the other's. */
export function isExchange(purpose: RoundPurpose): boolean {
  return purpose === 'exchange' || purpose === 'globalRead';
}

/** True for the rounds that ask the other regions for nothing, and only wait for what they report. */
export function isRead(purpose: RoundPurpose): boolean {
  return purpose === 'read' || purpose === 'catchUp';
}

export function positionsOf({ state }: ReplicaContext): LogPosition[] {
  return Array.from(state.header.origins, ([origin, { region, applied: received }]) => ({
    origin,
    region,
    applied: state.regions.applied(origin),
    received,
  }));
}

/** True if `positions` has reached every position in `wanted`. */
export function covers(positions: readonly LogPosition[], wanted: readonly LogPosition[]): boolean {
  return wanted.every(({ origin, applied, received }) => {
    const position = positions.find((one) => one.origin === origin);
    return (position?.applied ?? 0) >= applied && (position?.received ?? 0) >= received;
  });
}

/** True if the state that a report describes has all that `wanted` names. */
export function hasReached({ positions, proof }: Progress, wanted: Progress): boolean {
  const { context, mark } = wanted.proof ?? {};
  if (!covers(positions, wanted.positions)) return false;
  if (context !== undefined && proof?.context?.covers(context) !== true) return false;
  return mark === undefined || (proof?.mark !== undefined && coversMark(proof.mark, mark));
}

/** The same for a replica on this node. */
export function hasApplied(replica: ReplicaContext, wanted: Progress): boolean {
  const { header, values } = replica.state;
  const era = wanted.proof?.mark?.era;
  const proof = { context: header.context, mark: era === undefined ? undefined : values.global.markOf(era) };
  return hasReached({ positions: positionsOf(replica), proof }, wanted);
}
