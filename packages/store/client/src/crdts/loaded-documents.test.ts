import type { DocumentEngine } from '@skerry/crdt';
import { beforeAll, expect, it } from 'vitest';
import { documentEngine } from './document-engine.ts';
import { LoadedDocuments, loadedMax } from './loaded-documents.ts';

let engine: DocumentEngine;
let first: Uint8Array;
let loads = 0;

beforeAll(async () => {
  const real = await documentEngine();
  engine = { ...real, load: (chunks) => (loads++, real.load(chunks)) };
  first = real.edit([], 'aa', (draft) => (draft['n'] = 1))!;
});

function loadsOfRead(loaded: LoadedDocuments, key: string, chunks = [first]): number {
  const before = loads;
  loaded.use(engine, { key, chunks }, (document) => document.read());
  return loads - before;
}

it('only the most recently used documents stay loaded', () => {
  const loaded = new LoadedDocuments();
  for (let at = 0; at <= loadedMax.documents; at++) loadsOfRead(loaded, `${at}`);
  expect(['1', '0', '1', '2'].map((key) => loadsOfRead(loaded, key))).toEqual([0, 1, 0, 1]);
});

it('a read during a write does not see the change, and does not evict the document', async () => {
  const loaded = new LoadedDocuments();
  const stored = { key: 'd', chunks: [first] };
  const change = loaded.use(engine, stored, (document) => document.change('bb', (draft) => (draft['n'] = 2)))!;
  await loaded.writing('d', () => {
    expect(loaded.use(engine, stored, (document) => document.read())).toEqual({ n: 1 });
    return Promise.resolve({ valid: true });
  });
  expect(loadsOfRead(loaded, 'd', [first, change.bytes])).toBe(0);
});

it('a history that exhausts the memory of WebAssembly fails with LIMIT_EXCEEDED', () => {
  const load = (): never => {
    throw new WebAssembly.RuntimeError('unreachable');
  };
  const read = (): unknown => new LoadedDocuments().use({ ...engine, load }, { key: 'd', chunks: [first] }, () => null);
  expect(read).toThrow(expect.objectContaining({ code: 'LIMIT_EXCEEDED' }));
});
