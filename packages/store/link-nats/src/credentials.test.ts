import { nkeys } from '@nats-io/transport-node';
import { expect, test } from 'vitest';
import { parseCredentials } from './credentials.ts';

const seedOf = (pair: { getSeed(): Uint8Array }): string => Buffer.from(pair.getSeed()).toString();

test.each([
  ['an empty file', '', "it has no line with a user's NKey seed, which starts with SU"],
  ["an account's seed", seedOf(nkeys.createAccount()), "it has no line with a user's NKey seed, which starts with SU"],
  ['a truncated seed', seedOf(nkeys.createUser()).slice(0, -4), 'its NKey seed is incomplete or corrupt'],
])('%s is rejected with an error that does not quote the contents', (_, text, message) => {
  expect(() => parseCredentials(text)).toThrow(new Error(message));
});
