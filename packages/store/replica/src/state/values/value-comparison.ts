import { equalDots, valueDigest, valueType, type Operation, type Value } from '@skerry/crdt';

export function sameDigest(key: string, a: Value, b: Value): boolean {
  const [mine, theirs] = [valueDigest(key, a), valueDigest(key, b)];
  return mine.high === theirs.high && mine.low === theirs.low;
}

export function isRegister({ body }: Operation): boolean {
  return (
    body.type === 'register' ||
    (body.type === 'delete' && body.parts.length === 1 && body.parts[0]?.type === 'register')
  );
}

/**
 * True if the operation writes or deletes a register, including a delete that also removes other types under the key.
 */
export function concernsRegister({ body }: Operation): boolean {
  return body.type === 'register' || (body.type === 'delete' && body.parts.some(({ type }) => type === 'register'));
}

export function replacesRegister({ body }: Operation, current: Value): boolean {
  const register = current.parts.find((part) => part.type === 'register');
  if (register?.type !== 'register') return false;
  const part = body.type === 'delete' ? body.parts.find(({ type }) => type === 'register') : body;
  return part?.type === 'register' && part.replaces !== null && equalDots(part.replaces, register.dot);
}

/** Compares parts by identity. A merge that detects no change returns the same part objects that it received. */
export function sameParts(a: Value, b: Value): boolean {
  for (let i = 0; i < a.parts.length; i++) if (a.parts[i] !== b.parts[i]) return false;
  return a.parts.length === b.parts.length;
}

/** True if both values show the register of the same write, which therefore stays attached to the same lease. */
export function sameRegister(a: Value | null, b: Value): boolean {
  // A register is always the first part of a value.
  const mine = a?.parts[0];
  const theirs = b.parts[0];
  return (
    mine?.type === 'register' &&
    theirs?.type === 'register' &&
    equalDots(mine.dot, theirs.dot) &&
    valueType(b) === 'register'
  );
}
