import type { ByteReader, ByteWriter } from '@skerry/base';
import { prepareDelete } from './delete.ts';
import type { Dot } from './dot.ts';
import { defaultLimits, type ValueLimits } from './limits.ts';
import type { Operation } from './operation.ts';
import type { Stamp } from './stamp.ts';
import type { Home, Writer } from './type.ts';
import { describe, describedByCode, type TypedRequest, type ValueType } from './types/registry.ts';
import { partOf, valueType, visiblePart, type Value } from './value.ts';

/** A user's write, before it is tied to what the writer saw. */
export type WriteRequest = TypedRequest | { readonly type: 'delete' };

/** What an update may ask for: a register has writes of its own. */
export type UpdateRequest = Exclude<TypedRequest, { readonly type: 'register' }>;

/** A write of a type that the key does not have. An operating failure: the write is refused and leaves no trace. */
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
  /** Not used before. */
  readonly dot: Dot;
  /** Above every stamp in the state. */
  readonly stamp: Stamp;
  readonly limits?: ValueLimits;
  /** Of a consistent write: the region that makes it. */
  readonly home?: Home;
}

/**
 * The operation for `request` by a writer who sees `state`: it carries what the merge will need to know of that state.
 * Null if there is nothing to do (an element to remove that is not there); its dot may then be used for another write.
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
  const body = describe(request).prepare(partOf(state, request.type), request, writer);
  return body === null ? null : { dot, stamp, body };
}

export function encodeRequest(w: ByteWriter, request: UpdateRequest): void {
  describe(request).encodeRequest(w, request);
}

export function decodeRequest(r: ByteReader): UpdateRequest {
  const code = r.u8();
  return describedByCode(code).decodeRequest(r, code) as UpdateRequest;
}

/** True if a write is to be answered with what is there instead: less than it would take. */
export function isRefused(
  state: Value | null,
  request: TypedRequest,
  { dot, home, limits = defaultLimits }: Required<Pick<WriteIdentity, 'dot' | 'home'>> & Pick<WriteIdentity, 'limits'>,
): boolean {
  return describe(request).refuses?.(partOf(state, request.type), request, { dot, limits, home }) ?? false;
}

/** What a region does by itself when another one has written a value of this type; null: nothing. */
export function reactionTo(value: Value): UpdateRequest | null {
  // Nearly all values are of a type that has none, and need not be looked into.
  const part = value.parts.some((one) => describe(one).reaction !== undefined) ? visiblePart(value) : null;
  return part === null ? null : ((describe(part).reaction as UpdateRequest | undefined) ?? null);
}

/** True for types that only a region as a whole can write, through its log. */
export function needsQuorum(type: ValueType): boolean {
  return describe({ type }).reaction !== undefined;
}
