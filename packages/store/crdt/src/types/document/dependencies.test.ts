import { deflateRawSync } from 'node:zlib';
import * as automerge from '@automerge/automerge';
import { ByteWriter } from '@skerry/base';
import fc from 'fast-check';
import { beforeAll, expect, it } from 'vitest';
import { indexOfCompaction, lacksDependency, type IndexedChunk } from './dependencies.ts';
import { loadDocumentEngine, type DocumentEngine } from './engine.ts';
import { framesOf, originOf } from './frames.ts';

let engine: DocumentEngine;
let a: IndexedChunk, b: IndexedChunk, merge: IndexedChunk;

function edit(chunks: readonly IndexedChunk[], actor: string, name = actor, value: unknown = 1): IndexedChunk {
  return engine.change(bytesOf(chunks), actor, (draft) => (draft[name] = value)).change!;
}

const bytesOf = (chunks: readonly IndexedChunk[]): Uint8Array[] => chunks.map(({ bytes }) => bytes);

function compacted(chunks: readonly IndexedChunk[]): IndexedChunk {
  const compaction = engine.compact(bytesOf(chunks));
  return { ...compaction, index: indexOfCompaction(compaction, chunks)! };
}

function compressed(change: Uint8Array): Uint8Array {
  const contents = deflateRawSync(framesOf(change)[0]!.contents);
  return new ByteWriter().raw(change.subarray(0, 8)).u8(2).bytes(contents).finish();
}

beforeAll(async () => {
  engine = await loadDocumentEngine();
  [a, b] = [edit([], 'aa'), edit([], 'bb')];
  merge = edit([a, b], 'cc');
});

it('a change lacks a dependency unless the chunks or the change itself hold it, also if it is compressed', () => {
  for (const bytes of [merge.bytes, compressed(merge.bytes)]) {
    const lacks = [[], [a], [b], [b, a]].map((chunks) => lacksDependency(bytes, chunks, false));
    expect(lacks).toEqual([true, true, true, false]);
    expect(lacksDependency(Uint8Array.of(...bytes, ...a.bytes), [b], false)).toBe(false);
  }
});

it('the index of repeated and overlapping compactions lists each change once', () => {
  const later = edit([a, b], 'dd');
  const twice = compacted([compacted([a, b]), compacted([a, b, later]), edit([a, b, later], 'dd', 'x')]);
  expect(twice.index).toMatchObject({ isComplete: true, checksums: { length: 16 } });
  expect(lacksDependency(merge.bytes, [twice], true)).toBe(false);
  expect(lacksDependency(merge.bytes, [compacted([a, edit([a], 'dd')])], false)).toBe(true);
});

it('an index is incomplete if a change has arrived only in compacted form', () => {
  const imported = engine.compact(bytesOf([a, b, merge]));
  expect(compacted([imported, edit([imported], 'dd')]).index?.isComplete).toBe(false);
  expect(indexOfCompaction(imported, [a])?.isComplete).toBe(false);
});

it('without a complete index, a change lacks its base if a predecessor has ended or an actor is unknown', () => {
  const imported = [engine.compact(bytesOf([a, b, merge]))];
  expect([false, true].map((has) => lacksDependency(edit([a], 'dd').bytes, imported, has))).toEqual([false, true]);
  expect(lacksDependency(edit(imported, 'aa', 'x').bytes, imported, true)).toBe(false);
  const other = edit([], 'ee');
  expect(lacksDependency(edit([other], 'ee', 'x').bytes, imported, false)).toBe(true);
});

it('a container, which depends only on its parent, can be added to an imported document', () => {
  const parent = edit([], 'aa', 'parent', { n: 1 });
  const imported = [engine.compact(bytesOf([parent, edit([parent], 'bb')]))];
  const { change } = engine.change(bytesOf(imported), 'cc', (draft) => Object.assign(draft['parent']!, { list: [] }));
  expect(lacksDependency(change!.bytes, imported, true)).toBe(false);
});

/** A compressed change of `base`, as an application that runs Automerge itself can send it. */
function withMessage(base: IndexedChunk, actor: string, length: number): Uint8Array {
  const change = automerge.decodeChange(edit([base], actor, 'ee', 2).bytes);
  return compressed(automerge.encodeChange({ ...change, message: 'x'.repeat(length) }));
}

it.for([1_000, 500_000])('a compressed message of %i bytes hides nothing from cluster version 0.8', (length) => {
  const imported = engine.compact(bytesOf([a, b, merge]));
  const late = withMessage(edit([], 'ee'), 'ff', length);
  expect(originOf(framesOf(late)[0]!)).toEqual({ actor: 'ff', earlierActors: ['ee'], isContainer: false });
  const stored = { bytes: withMessage(imported, 'dd', length), operations: 1 };
  const inputs = [
    [late, [imported]],
    [edit([edit([], 'ee')], 'ee', 'x').bytes, [imported, stored]],
  ] as const;
  for (const [bytes, chunks] of inputs)
    expect([false, true].map((isBefore08) => lacksDependency(bytes, chunks, false, { isBefore08 }))).toEqual([
      true,
      false,
    ]);
  expect(lacksDependency(withMessage(a, 'ff', length), [imported], false)).toBe(false);
});

it('a message beyond the limit of decompression still shows the actor of its change', () => {
  const late = withMessage(edit([], 'ee'), 'ee', 1_200_000);
  expect(originOf(framesOf(late)[0]!)).toEqual({ actor: 'ee', earlierActors: ['ee'], isContainer: false });
  expect(lacksDependency(late, [engine.compact(bytesOf([a, b, merge]))], false)).toBe(true);
});

it('damaged bytes never throw, in a change or in a stored chunk', () => {
  const imported = engine.compact(bytesOf([a, b, merge]));
  const source = fc.constantFrom(merge.bytes, compressed(merge.bytes), imported.bytes);
  fc.assert(
    fc.property(source, fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 4 }), (intact, damages) => {
      const bytes = intact.slice();
      for (const [at, byte] of damages) bytes[at % bytes.length] = byte;
      const chunk = { bytes, operations: 1 };
      expect(lacksDependency(bytes, [imported], false)).toBeTypeOf('boolean');
      expect(lacksDependency(merge.bytes, [imported, chunk], false)).toBeTypeOf('boolean');
      expect((indexOfCompaction(chunk, [chunk])?.checksums.length ?? 0) % 4).toBe(0);
    }),
    { numRuns: 500 },
  );
});
