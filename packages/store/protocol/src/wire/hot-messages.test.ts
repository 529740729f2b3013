import { ByteWriter } from '@skerry/base';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { encodeFrame } from './codec.ts';
import { hotAnswer, hotRequest, isHot, readHot } from './hot-messages.ts';
import { answerLayout, operationLayout, writeIdLayout } from './layouts.ts';
import type { AnswerMessage, RequestMessage } from './messages.ts';
import { messagesOf, thisBuild, wires } from '../testing/arbitraries.ts';
import type { UnionLayout } from '../testing/shapes.ts';
import { packWire, WireReader, writeWire, type Wire } from './message-pack.ts';
import { unpackWire } from '../testing/unpack.ts';

function only({ name, alternatives }: UnionLayout, ...kinds: string[]): UnionLayout {
  return { name, alternatives: alternatives.filter(({ kind }) => kinds.includes(kind)) };
}

const hotBuild = {
  ...thisBuild,
  operationLayout: only(operationLayout, 'get', 'set'),
  answerLayout: only(answerLayout, 'key'),
};
const hotMessages = fc
  .sample(fc.oneof(messagesOf(hotBuild, 'client'), messagesOf(hotBuild, 'server')), { numRuns: 1_500, seed: 1 })
  .filter((message) => isHot(message));

/** The message as the layouts write it. */
function wireOf(message: RequestMessage | AnswerMessage): Wire[] {
  if (message.kind === 'answer') return [1, message.requestId, answerLayout.write(message.answer)];
  const id = message.id === undefined ? null : writeIdLayout.write(message.id);
  return [1, message.requestId, message.timeoutMs, id, operationLayout.write(message.operation), null];
}

function read(kind: 'request' | 'answer', bytes: Uint8Array): RequestMessage | AnswerMessage | null {
  return readHot<RequestMessage | AnswerMessage>(new WireReader(bytes), kind === 'request' ? hotRequest : hotAnswer);
}

it('the generated codecs write the same bytes as the generic codec, and read them back', () => {
  const kinds = hotMessages.map((one) => (one.kind === 'answer' ? one.answer.kind : one.operation.kind));
  expect(new Set(kinds)).toEqual(new Set(['get', 'set', 'key']));
  for (const message of hotMessages) {
    expect(encodeFrame([message])).toEqual(new Uint8Array(packWire([wireOf(message)])));
    expect(read(message.kind, packWire(wireOf(message)))).toEqual(message);
  }
});

it('the generated codecs accept a mutated message only if the generic codec decodes it identically', () => {
  const change = fc.record({
    part: fc.nat(2),
    at: fc.nat(10),
    remove: fc.nat(1),
    insert: fc.array(wires, { maxLength: 1 }),
  });
  fc.assert(
    fc.property(fc.nat(hotMessages.length - 1), change, (index, { part, at, remove, insert }) => {
      const message = hotMessages[index] as RequestMessage | AnswerMessage;
      const wire = wireOf(message);
      const arrays = [wire, ...wire.filter((element) => Array.isArray(element))] as Wire[][];
      const array = arrays[part % arrays.length] as Wire[];
      array.splice(at % (array.length + 1), remove, ...insert);
      const bytes = packWire([...wire]).slice();
      const found = read(message.kind, new Uint8Array([...bytes, ...packWire(wireOf(message))]));
      if (found === null) return;
      const sent = unpackWire(bytes) as Wire[];
      expect(sent).toHaveLength(wireOf(found).length);
      if (found.kind === 'answer') {
        expect(found.answer).toEqual(answerLayout.read(sent[2]));
        return;
      }
      expect(found.operation).toEqual(operationLayout.read(sent[4]));
      expect(found.id ?? null).toEqual(sent[3] === null ? null : writeIdLayout.read(sent[3]));
      expect([found.requestId, found.timeoutMs, null]).toEqual([sent[1], sent[2], sent[5]]);
    }),
    { numRuns: 2_000 },
  );
});

it('writeWire produces the same bytes as msgpackr', () => {
  const sizes = [0, 31, 32, 127, 128, 255, 256, 65_535, 65_536];
  const edges = sizes.flatMap((size) => [size, 'a'.repeat(size), `${'a'.repeat(size)}é`, new Uint8Array(size)]);
  for (const wire of [
    ...edges,
    2 ** 32 - 1,
    2 ** 32,
    -1,
    0.5,
    '\ud800',
    ...fc.sample(wires, { numRuns: 200, seed: 1 }),
  ]) {
    const writer = new ByteWriter();
    writeWire(writer, wire);
    expect(writer.finish().join()).toBe(packWire(wire).join());
  }
});
