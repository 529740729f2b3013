import type { ByteReader, ByteWriter } from '@skerry/base';
import { prepareDelete } from './delete.ts';
import type { Dot } from './dot.ts';
import { defaultLimits, noLimits, type ValueLimits } from './limits.ts';
import type { ContentWrite, Operation, OperationBody } from './operation.ts';
import type { Stamp } from './stamp.ts';
import type { StepContext, WriterRegion, Writer } from './type-description.ts';
import { crdtOf, typeByRequestCode, type TypedRequest, type ValueType } from './types/registry.ts';
import { mergeValues, partOf, valueType, visiblePart, type Value } from './value.ts';
import { deadlineOfDelete, deadlineOfUpdate, prepareDeadline } from './expiry/changes.ts';
import { clearingDelta, prepareClearing, prepareExpiryDelete } from './expiry/clearing.ts';
import { isExpired } from './expiry/rules.ts';

/** A user's write, before `prepareOperation` binds it to the state that the writer saw. */
export type WriteRequest =
  | ContentRequest
  | { readonly type: 'delete' }
  | { readonly type: 'deadline'; readonly expiresAtMs: number };

/** `expiresAtMs` may be `neverMs`. Without it, a register has no deadline, and another type keeps its deadline. */
type ContentRequest = TypedRequest & { readonly expiresAtMs?: number | undefined };

/** The requests that an update command can carry. Registers have their own commands. */
export type UpdateRequest = Exclude<TypedRequest, { readonly type: 'register' }>;

/**
 * The write's type differs from the key's type. This is an operational error: the write is refused and has no effect.
 */
export class WrongTypeError extends Error {
  override readonly name = 'WrongTypeError';
  readonly requested: ValueType;
  readonly actual: ValueType;

  constructor(requested: ValueType, actual: ValueType) {
    super(`the key is a ${actual}, not a ${requested}`);
    this.requested = requested;
    this.actual = actual;
  }
}

export interface WriteIdentity {
  /** Must not have been used before. */
  readonly dot: Dot;
  /** Must be above every timestamp in the state. */
  readonly stamp: Stamp;
  readonly limits?: ValueLimits;
  /** The region that makes the write. Only consistent writes have it. */
  readonly home?: WriterRegion;
  /** The time that decides whether the value has expired. By default, none has. */
  readonly timeMs?: number;
}

/**
 * Turns `request` into an operation, which carries what the merge needs to know about `state`, the value that the
 * writer sees. Returns null if there is nothing to do, such as removing an absent element. The dot can then be used for
 * another write.
 * @throws WrongTypeError, LimitError, RangeError (an amount that is not a safe integer)
 */
export function prepareOperation(
  state: Value | null,
  request: WriteRequest,
  identity: WriteIdentity & StepContext,
): Operation | null {
  if (state !== null && request.type !== 'delete' && isExpired(state, identity.timeMs ?? 0))
    return request.type === 'deadline' ? null : prepareOverExpired(state, request, identity);
  const body = prepareBody(state, request, identity);
  return body === null ? null : { dot: identity.dot, stamp: identity.stamp, body };
}

function prepareBody(state: Value | null, request: WriteRequest, identity: WriteIdentity): OperationBody | null {
  const { dot } = identity;
  const part = state && visiblePart(state);
  if (request.type === 'delete') {
    const deadline = deadlineOfDelete(part, dot);
    return deadline === undefined ? prepareDelete(state) : { ...prepareDelete(state), deadline };
  }
  const write = request.type === 'deadline' ? null : prepareContent(state, request, identity);
  // An update that changes no content, such as the removal of an absent element, still sets its deadline.
  if (write !== null || part === null || request.expiresAtMs === undefined) return write;
  // A decided step can find a value of another type, which keeps its own deadline.
  if (request.type !== 'deadline' && request.type !== part.type) return null;
  return prepareDeadline(part, request.expiresAtMs, dot);
}

/** The write starts from nothing, and removes the expired content, which a late extension would otherwise bring back. */
function prepareOverExpired(state: Value, request: ContentRequest, identity: WriteIdentity): Operation | null {
  // Clients compact documents by themselves, so a compaction must not remove a value that is alive elsewhere.
  if (request.type === 'document' && request.action === 'compact') return null;
  const { dot, stamp } = identity;
  // A removal has no effect on a missing key, but a late extension must not bring back what it names. A refused take leaves no trace.
  if (prepareContent(null, request, identity) === null)
    return request.type === 'boundedCounter' ? null : { dot, ...prepareExpiryDelete(state) };
  const clears = prepareClearing(state);
  const cleared = mergeValues(state, clearingDelta(clears, { ...identity, type: request.type })).state;
  const write = prepareContent(cleared, request, identity);
  return write && { dot, stamp, body: { ...write, clears } };
}

function prepareContent(
  state: Value | null,
  request: ContentRequest,
  identity: WriteIdentity & StepContext,
): ContentWrite | null {
  const actual = valueType(state);
  if (actual !== null && actual !== request.type && identity.isDecided !== true)
    throw new WrongTypeError(request.type, actual);
  const limits = identity.isDecided === true ? noLimits : (identity.limits ?? defaultLimits);
  const writer = limits === identity.limits ? (identity as Writer) : { ...identity, limits };
  const part = partOf(state, request.type);
  const write = crdtOf(request).prepare(part, request, writer);
  if (write === null || write.type === 'register') return write;
  const deadline = deadlineOfUpdate(part, request.expiresAtMs, identity.dot);
  return deadline === undefined ? write : { ...write, deadline };
}

export function encodeRequest(w: ByteWriter, request: UpdateRequest): void {
  crdtOf(request).encodeRequest(w, request);
}

export function decodeRequest(r: ByteReader): UpdateRequest {
  const code = r.u8();
  return typeByRequestCode(code).decodeRequest(r, code) as UpdateRequest;
}

/** True if the write must be refused and return the current value, because it would take more than is available. */
export function isRefused(
  state: Value | null,
  request: TypedRequest,
  { dot, home, limits = defaultLimits }: Required<Pick<WriteIdentity, 'dot' | 'home'>> & Pick<WriteIdentity, 'limits'>,
): boolean {
  return crdtOf(request).refuses?.(partOf(state, request.type), request, { dot, limits, home }) ?? false;
}

/**
 * The write that a region makes automatically after another region has written `value`; null if its type needs none.
 */
export function reactionTo(value: Value): UpdateRequest | null {
  // Most types have no reaction, so avoid computing the visible part for them.
  const part = value.parts.some((one) => crdtOf(one).reaction !== undefined) ? visiblePart(value) : null;
  return part === null ? null : ((crdtOf(part).reaction as UpdateRequest | undefined) ?? null);
}

/** True for types that can be written only through the region's Raft log, and never by a quorum-less write. */
export function needsQuorum(type: ValueType): boolean {
  return crdtOf({ type }).reaction !== undefined;
}
