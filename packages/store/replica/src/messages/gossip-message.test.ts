import { ByteReader, ByteWriter, DecodeError, nodeId } from '@skerry/base';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  claimsMax,
  decodeGossip,
  encodeGossip,
  factBytesMax,
  factNamesMax,
  factsMax,
  incarnationMax,
  type GossipMessage,
} from './gossip-message.ts';

const longName = nodeId('n'.repeat(64));
const node = fc.constantFrom(nodeId('a'), nodeId('region-1-2'), longName);
const sequence = fc.maxSafeNat();
const name = fc.nat(factNamesMax - 1);
const facts = fc.array(
  fc.record({ name, version: fc.maxSafeNat(), bytes: fc.uint8Array({ maxLength: factBytesMax / factsMax }) }),
  { maxLength: factsMax },
);
const messages: fc.Arbitrary<GossipMessage> = fc.record({
  purpose: fc.oneof(
    fc.record({ kind: fc.constant('ping' as const), sequence, origin: fc.option(node) }),
    fc.record({ kind: fc.constant('ack' as const), sequence, origin: fc.option(node) }),
    fc.record({ kind: fc.constant('pingRequest' as const), sequence, target: node }),
    fc.record({ kind: fc.constant('news' as const) }),
  ),
  claims: fc.array(
    fc.record({ node, incarnation: fc.integer({ min: 0, max: incarnationMax }), suspected: fc.boolean() }),
    {
      maxLength: claimsMax,
    },
  ),
  facts,
  cursor: name,
  rotation: facts,
});

function encode(message: GossipMessage): Uint8Array {
  const writer = new ByteWriter();
  encodeGossip(writer, message);
  return writer.finish();
}

function decode(bytes: Uint8Array): GossipMessage {
  return decodeGossip(new ByteReader(bytes));
}

const claim = { node: longName, incarnation: incarnationMax, suspected: true };
const fact = {
  name: factNamesMax - 1,
  version: Number.MAX_SAFE_INTEGER,
  bytes: new Uint8Array(factBytesMax / factsMax),
};
const largest: GossipMessage = {
  purpose: { kind: 'ping', sequence: Number.MAX_SAFE_INTEGER, origin: longName },
  claims: Array.from({ length: claimsMax }, () => claim),
  facts: Array.from({ length: factsMax }, () => fact),
  cursor: factNamesMax - 1,
  rotation: Array.from({ length: factsMax }, () => fact),
};

test('a gossip message round-trips, and every truncation of it is rejected', () => {
  const property = fc.property(messages, fc.nat(), (message, cut) => {
    const bytes = encode(message);
    expect(decode(bytes)).toEqual(message);
    expect(() => decode(bytes.subarray(0, cut % bytes.length))).toThrow(DecodeError);
  });
  fc.assert(property, { seed: 1 });
});

test('arbitrary bytes either decode to a message that round-trips, or throw DecodeError', () => {
  const damaged = fc.tuple(messages, fc.nat(), fc.nat(255)).map(([message, at, byte]) => {
    const bytes = encode(message);
    return bytes.with(at % bytes.length, byte);
  });
  const property = fc.property(fc.oneof(fc.uint8Array(), damaged), (bytes) => {
    let message: GossipMessage;
    try {
      message = decode(bytes);
    } catch (error) {
      expect(error).toBeInstanceOf(DecodeError);
      return;
    }
    expect(decode(encode(message))).toEqual(message);
  });
  fc.assert(property, { seed: 1, numRuns: 500 });
});

test('the largest gossip message is smaller than 5 KiB', () => {
  expect(decode(encode(largest))).toEqual(largest);
  expect(encode(largest).length).toBeLessThan(5 * 1024);
});

test.each<[string, Partial<GossipMessage>]>([
  ['too many claims', { claims: [...largest.claims, claim] }],
  ['too many facts', { facts: [...largest.facts, { ...fact, bytes: new Uint8Array() }] }],
  ['too many bytes of facts', { rotation: [fact, { ...fact, bytes: new Uint8Array(factBytesMax) }] }],
  ['a name out of range', { facts: [{ ...fact, name: factNamesMax }] }],
  ['a cursor out of range', { cursor: factNamesMax }],
])('a message with %s is refused', (_, change) => {
  expect(() => decode(encode({ ...largest, ...change }))).toThrow(DecodeError);
});
