import type { ByteReader, ByteWriter } from '@skerry/base';
import { prepareDelete } from './delete.ts';
import type { Dot } from './dot.ts';
import { defaultLimits, type ValueLimits } from './limits.ts';
import type { Operation } from './operation.ts';
import type { Stamp } from './stamp.ts';
import type { WriterRegion, Writer } from './type-description.ts';
import { crdtOf, typeByRequestCode, type TypedRequest, type ValueType } from './types/registry.ts';
import { partOf, valueType, visiblePart, type Value } from './value.ts';

/** A user's write, before `prepareOperation` binds it to the state that the writer saw. */
export type WriteRequest = TypedRequest | { readonly type: 'delete' };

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
  identity: WriteIdentity,
): Operation | null {
  const { dot, stamp } = identity;
  if (request.type === 'delete') return { dot, stamp, body: prepareDelete(state) };
  const actual = valueType(state);
  if (actual !== null && actual !== request.type) throw new WrongTypeError(request.type, actual);
  const writer = identity.limits === undefined ? { limits: defaultLimits, ...identity } : (identity as Writer);
  const body = crdtOf(request).prepare(partOf(state, request.type), request, writer);
  return body === null ? null : { dot, stamp, body };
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
