import { ByteReader, ByteWriter, regionId, replicaId, utf8Encode } from '@skerry/base';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { applyOperation, CausalContext, decodeValue, encodeValue, payloadHash, valueDigest } from './index.ts';
import type { Operation, Value } from './index.ts';
import {
  boundedRequests,
  documentRequests,
  mapRequests,
  multiRegisterRequests,
  registerRequests,
  replicaCount,
  setRequests,
  steps,
} from './testing/arbitraries.ts';
import { Cluster, type PlannedRequest } from './testing/cluster.ts';
import { openAccount } from './types/bounded/accounts.ts';

const dot = { replica: replicaId(1), sequence: 1 };
const stamp = { wallMs: 1, counter: 0, replica: replicaId(1) };

const types: readonly (readonly [string, fc.Arbitrary<PlannedRequest>, (text: string) => Operation['body']])[] = [
  ['register', registerRequests, (text) => ({ type: 'register', value: utf8Encode(text), replaces: null })],
  [
    'multiRegister',
    multiRegisterRequests,
    (text) => ({ type: 'multiRegister', value: utf8Encode(text), replaces: [], evicts: [] }),
  ],
  ['set', setRequests, (text) => ({ type: 'set', action: 'add', element: utf8Encode(text), observed: [] })],
  ['map', mapRequests, (text) => ({ type: 'map', fields: [['limit', text]], replaced: [] })],
  [
    'boundedCounter',
    boundedRequests,
    (text) => {
      const account = { ...openAccount(dot, regionId('eu')), left: BigInt(text) };
      return { type: 'boundedCounter', account, usedAt: null, observed: [] };
    },
  ],
  [
    'document',
    documentRequests,
    (text) => ({
      type: 'document',
      chunk: { bytes: utf8Encode(text), operations: 1, generations: [dot] },
      replaces: [],
    }),
  ],
];

function reloaded(value: Value): Value {
  const writer = new ByteWriter();
  encodeValue(writer, value);
  return decodeValue(new ByteReader(writer.finish()));
}

describe.each(types)('the payload hash of a %s', (_, requests, writeOf) => {
  it('is equal on replicas that have seen the same writes, and after a reload', () => {
    fc.assert(
      fc.property(steps(requests, { compacts: true }), (run) => {
        const cluster = new Cluster(replicaCount).run(run);
        const hashes = (): number[] => cluster.members.flatMap(({ state }) => (state ? payloadHash(state) : []));
        // From here on, writes update the hashes.
        hashes();
        cluster.settle();
        const fresh = cluster.members.flatMap(({ state }) => (state ? payloadHash(reloaded(state)) : []));
        expect(new Set([...hashes(), ...fresh]).size).toBeLessThanOrEqual(1);
      }),
      { numRuns: 20 },
    );
  });

  it('differs for a write with other bytes, although the digest does not', () => {
    const valueOf = (text: string): Value =>
      applyOperation(null, { dot, stamp, body: writeOf(text) }, CausalContext.empty()).state;
    expect(valueDigest('k', valueOf('4000'))).toEqual(valueDigest('k', valueOf('5000')));
    expect(payloadHash(valueOf('4000'))).not.toBe(payloadHash(valueOf('5000')));
  });
});
