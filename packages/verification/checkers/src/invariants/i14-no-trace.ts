import type { Violation } from './facts.ts';
import type { Sighting } from './i8-outcomes.ts';

/**
 * The values that one transaction read from twins, which are keys that are always written together with the same value.
 */
export interface TwinsRead {
  readonly process: string;
  readonly values: readonly (string | null)[];
}

/** Checks that transactions are atomic (I14): a transaction that reads all twins must see equal values. */
export function checkTwins(reads: readonly TwinsRead[]): Violation[] {
  return reads
    .filter(({ values }) => values.some((value) => value !== values[0]))
    .map(({ process, values }) => ({
      invariant: 'I14',
      message: `keys that are always written together differ in one transaction of ${process}: ${values.join(' and ')}`,
    }));
}

/** The balances that one transaction read from all accounts of the bank test. */
export interface AccountsRead {
  readonly process: string;
  readonly balances: readonly number[];
}

/**
 * Checks I14 with the bank test. Transfers preserve the total, so every transaction that reads all accounts must see
 * the same sum.
 */
export function checkSum(total: number, reads: readonly AccountsRead[]): Violation[] {
  return reads
    .map((read) => ({ ...read, sum: read.balances.reduce((a, b) => a + b, 0) }))
    .filter(({ sum }) => sum !== total)
    .map(({ process, balances, sum }) => ({
      invariant: 'I14',
      message: `the accounts hold ${sum} instead of ${total} in one transaction of ${process}: ${balances.join(', ')}`,
    }));
}

/** A refused call, and the unique value that it would have written. */
export interface RefusedCall {
  readonly process: string;
  readonly key: string;
  readonly value: string | null;
}

/** Checks I14: the value of a refused request must not appear in any sighting. */
export function checkRefused(refused: readonly RefusedCall[], sightings: readonly Sighting[]): Violation[] {
  const seen = new Map(sightings.map((sighting) => [`${sighting.key}=${sighting.value}`, sighting] as const));
  return refused.flatMap(({ process, key, value }) => {
    const found = value === null ? undefined : seen.get(`${key}=${value}`);
    return found === undefined
      ? []
      : [{ invariant: 'I14', key, message: `${key}=${value} of ${process} was refused, but ${found.where} shows it` }];
  });
}
