import fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeClientFrame, decodeServerFrame, encodeFrame } from '../wire/codec.ts';
import type { Wire } from '../wire/message-pack.ts';
import { messagesOf, thisBuild } from './arbitraries.ts';
import { casesIn, casesOf, partsOf } from './coverage.ts';
import { messageShape, senders, unionsOf } from './shapes.ts';
import { unpackWire } from './unpack.ts';

it('the generators produce every field of every layout in each of its forms, and the codec reads each back', () => {
  const missingFields = new Set([
    ...thisBuild.recordLayouts.flatMap(({ name, fields }) => fields.map(([key]) => `${name}.${key}`)),
    ...unionsOf(thisBuild).flatMap(({ name, alternatives }) =>
      alternatives.flatMap(({ kind, fields }) => fields.map(([key]) => `${name}:${kind}.${key}`)),
    ),
  ]);
  for (const sender of senders) {
    const [shape, messages] = [messageShape(thisBuild, sender), messagesOf(thisBuild, sender)];
    const decode = sender === 'client' ? decodeClientFrame : decodeServerFrame;
    const missingCases = new Set(casesOf(shape));
    for (let seed = 0; seed < 200 && missingCases.size > 0; seed++) {
      for (const message of fc.sample(messages, { numRuns: 100, seed, unbiased: true })) {
        const frame = encodeFrame([message]);
        const parts = partsOf(shape, (unpackWire(frame) as [Wire])[0]);
        for (const { field, wire } of parts) if (wire !== null) missingFields.delete(field);
        const newCases = parts.flatMap(casesIn).filter((name) => missingCases.delete(name));
        if (newCases.length > 0) expect(decode(frame)).toStrictEqual([message]);
      }
    }
    expect([...missingCases]).toEqual([]);
  }
  expect([...missingFields]).toEqual([]);
});
