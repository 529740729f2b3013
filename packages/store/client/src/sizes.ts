import { utf8Length } from '@skerry/base';
import {
  bytesIn,
  type ClientLimits,
  type ControlOperation,
  type ErrorCode,
  type ErrorDetails,
  type Operation,
  type TxnOperation,
} from '@skerry/protocol';

export interface SizeRefusal {
  readonly code: ErrorCode;
  readonly detail: string;
  readonly details: ErrorDetails;
}

/** The limits of a node on the size of one request. No limit applies until the client has connected to a node. */
export type SizeLimits = Pick<ClientLimits, 'keyBytesMax' | 'valueBytesMax' | 'frameBytesMax'>;

const unlimited: SizeLimits = { keyBytesMax: Infinity, valueBytesMax: Infinity, frameBytesMax: Infinity };

/**
 * Returns the reason why a request is too large to ever be sent, or null if it can be sent. The node may still reject a
 * request that can be sent, because each node has its own limits.
 *
 * The reason names the smallest limit that is exceeded, so that users do not have to raise the limits one after
 * another.
 */
export function refusalOfSize(
  { operation, bytes }: { readonly operation: Operation | ControlOperation; readonly bytes: number },
  limits: SizeLimits | null,
  inFlightBytesMax: number = Infinity,
): SizeRefusal | null {
  const { keyBytesMax, valueBytesMax, frameBytesMax } = limits ?? unlimited;
  const name = 'key' in operation ? operation.key : operation.kind === 'list' ? operation.prefix : '';
  if (name.length > keyBytesMax && 3 * name.length > frameBytesMax)
    return { code: 'KEY_TOO_LONG', ...beyond(`the key has ${utf8Length(name)}`, keyBytesMax, 'limits.keyBytesMax') };
  if (bytes <= frameBytesMax && bytes <= inFlightBytesMax) return null;
  const code = operation.kind === 'txn' ? 'TXN_TOO_LARGE' : 'VALUE_TOO_LARGE';
  const largest = Math.max(0, ...valuesOf(operation).map((value) => value.length));
  if (largest > valueBytesMax)
    return { code, ...beyond(`the value has ${largest}`, valueBytesMax, 'limits.valueBytesMax') };
  const what = `the request has about ${bytes}`;
  if (frameBytesMax <= inFlightBytesMax) return { code, ...beyond(what, frameBytesMax, 'clientLimits.frameBytesMax') };
  return { code, ...beyond(what, inFlightBytesMax, 'inFlightBytesMax') };
}

function beyond(what: string, bytesMax: number, setting: string): Omit<SizeRefusal, 'code'> {
  const where = setting === 'inFlightBytesMax' ? 'this client' : 'the nodes';
  const detail = `${what} bytes, the limit is ${bytesMax}; to allow more, raise ${setting} on ${where}`;
  return { detail, details: { bytesMax, setting } };
}

function valuesOf(operation: Operation | ControlOperation | TxnOperation): readonly Uint8Array[] {
  switch (operation.kind) {
    case 'set':
      return [operation.value];
    case 'swap':
      return [operation.newValue, operation.oldValue].filter((value) => value !== null);
    case 'txn':
      return [...operation.then, ...operation.otherwise].flatMap(valuesOf);
    case 'update':
      return bytesIn(operation.change);
    default:
      return [];
  }
}
