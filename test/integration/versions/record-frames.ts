import { existsSync, writeFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { gzipSync } from 'node:zlib';
import fc from 'fast-check';
import { expect } from 'vitest';
import { messagesOf, type Build } from '../../../packages/store/protocol/src/testing/arbitraries.ts';
import { casesIn, casesOf, partsOf, type Part } from '../../../packages/store/protocol/src/testing/coverage.ts';
import { messageShape, senders, type Sender } from '../../../packages/store/protocol/src/testing/shapes.ts';
import type { Wire } from '../../../packages/store/protocol/src/wire/message-pack.ts';
import { checkoutOf, importOf, type Release } from '../../support/harness/builds.ts';
import { alterations, decode, fixtureOf, lineOf, outcomeOf, replaceAt, type RecordedFrame } from './frames.ts';
import { unpackWire } from '../../../packages/store/protocol/src/testing/unpack.ts';

/** Records frames with a release's own layouts and codec. It fails unless they cover every case of those layouts. */
export async function recordFrames(release: Release): Promise<void> {
  if (existsSync(fixtureOf(release))) return;
  const build = await buildOf(release);
  const frames = senders.flatMap((sender) => framesOf(build, sender));
  writeFileSync(fixtureOf(release), gzipSync(frames.map(lineOf).join(''), { level: 9 }));
}

async function buildOf(release: Release): Promise<Build> {
  // Build once, before the imports run concurrently.
  await checkoutOf(release);
  const modules = ['index', 'codec', 'layouts', 'program-layouts'].map((name) => importOf(release, 'protocol', name));
  modules.push(importOf(release, 'api', 'index'));
  return Object.assign({}, ...(await Promise.all(modules))) as Build;
}

function framesOf(build: Build, sender: Sender): RecordedFrame[] {
  const shape = messageShape(build, sender);
  const messages = fc.sample(messagesOf(build, sender, 3), { numRuns: 15_000, seed: 1, unbiased: true });
  const covered = new Set<string>();
  const altered = new Set<string>();
  const frames: RecordedFrame[] = [];
  for (const message of messages) {
    const frame = new Uint8Array(build.encodeFrame([message]));
    const [wire] = unpackWire(frame) as [Wire];
    const parts = partsOf(shape, wire);
    const cases = [...parts.flatMap(casesIn), ...parts.flatMap(differencesIn), ...combinationsIn(message)];
    if (cases.filter((name) => addNew(covered, name)).length === 0) continue;
    expect(decode(build, sender, frame)).toStrictEqual([message]);
    const fields = parts
      .filter((part) => part.wire !== null && addNew(altered, `${part.field} ${typeof part.wire}`))
      .map(({ field, path, wire: value }) => ({
        field,
        path,
        outcomes: alterations(value).map((other) => outcomeOf(build, sender, replaceAt(wire, path, other))),
      }));
    frames.push({ sender, frame, message, fields });
  }
  expect(casesOf(shape).filter((name) => !covered.has(name))).toEqual([]);
  return frames;
}

/** Names the pairs of a record's fields that differ. Only such a frame reveals that a later layout has swapped the two. */
function differencesIn({ shape, wire }: Part): string[] {
  if (shape.kind !== 'record') return [];
  const values = wire as readonly Wire[];
  return values.flatMap((a, i) =>
    values.slice(0, i).flatMap((b, j) => (isDeepStrictEqual(a, b) ? [] : [`${shape.name} differs at ${j} and ${i}`])),
  );
}

/** Names the forms of a request that depend on its operation: only reads take a causality record, and plain ones may have a generated codec. */
function combinationsIn(message: RecordedFrame['message']): string[] {
  if (message.kind !== 'request') return [];
  const { operation, after, regions } = message;
  if (after === undefined) return regions === undefined ? [`plain ${operation.kind}`] : [];
  return 'partitions' in after ? [] : [`${operation.kind} with a causality record`];
}

/** Adds the name, and returns true if the set did not have it. */
function addNew(names: Set<string>, name: string): boolean {
  return names.size < names.add(name).size;
}
