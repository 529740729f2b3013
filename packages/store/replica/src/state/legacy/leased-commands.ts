import { ByteReader } from '@skerry/base';
import { decodeCommand, type Command } from '../command.ts';
import type { Leased } from './lease-mark.ts';

const all: Leased = { key: null };

export function isSameLeased(a: Leased, b: Leased): boolean {
  return a === b || (a !== null && b !== null && a.key === b.key);
}

/** The keys of an encoded command that get a lease mark. Only transactions need to be decoded for this. */
export function leasedIn(command: Uint8Array, kind: Command['kind'] | undefined): Leased {
  // These commands end with the name of their lease, or with a zero byte if they have none.
  if (kind === 'set' || kind === 'swap') return command.at(-1) === 0 ? null : all;
  // A program marks each key when it is applied (`putRegister`), because the lease that a put keeps depends on the state.
  if (kind !== 'txn') return null;
  const txn = decodeCommand(new ByteReader(command));
  if (txn.kind !== 'txn') return null;
  const sets = [...txn.then, ...txn.otherwise].filter((operation) => operation.kind === 'set');
  const plain = new Set(sets.filter(({ lease }) => lease === undefined).map(({ key }) => key));
  const leased = sets.find(({ key }) => !plain.has(key));
  if (leased === undefined) return null;
  return plain.size === 0 ? all : { key: leased.key };
}
