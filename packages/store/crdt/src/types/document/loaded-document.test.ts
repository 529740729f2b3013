import * as Automerge from '@automerge/automerge';
import fc from 'fast-check';
import { beforeAll, expect, it } from 'vitest';
import { concatChunks } from './frames.ts';
import { loadDocumentEngine, type DocumentEngine } from './engine.ts';

type Note = { text?: string; lines?: number[]; n?: number };

let engine: DocumentEngine;
beforeAll(async () => {
  engine = await loadDocumentEngine();
});

function editOf(n: number): Parameters<DocumentEngine['edit']>[2] {
  return (draft: Note, text) => {
    if (n % 3 === 0) draft.lines ??= [];
    else if (n % 3 === 1) {
      draft.n = n;
      (draft.lines ??= []).push(n);
    } else text.update(['text'], `${(draft.text ??= '')}${n}`);
  };
}

it('a loaded document shows exactly the stored chunks, through edits, compactions, stale reads and deletes', () => {
  const step = fc.tuple(fc.constantFrom('own', 'own', 'other', 'other', 'compact', 'stale', 'orphan'), fc.nat(8));
  fc.assert(
    fc.property(fc.array(step, { minLength: 8, maxLength: 12 }), (steps) => {
      const states: Uint8Array[][] = [[]];
      let document = engine.load([]);
      for (const [at, [kind, n]] of steps.entries()) {
        const chunks = states.at(-1)!;
        const actor = `${10 + at}`;
        const edited = (bytes: Uint8Array | null | undefined): Uint8Array[] => (bytes ? [...chunks, bytes] : chunks);
        const earlier = states[n % states.length]!;
        if (kind === 'own') states.push(edited(document.change(actor, editOf(n))?.bytes));
        else if (kind === 'other') states.push(edited(engine.edit(earlier, actor, editOf(n))));
        else if (kind === 'compact') states.push([engine.compact(chunks).bytes]);
        else states.push(kind === 'stale' ? earlier : chunks.slice(1));
        const stored = states.at(-1)!;
        const hasAdvanced = document.advance(stored);
        if (!hasAdvanced) document = engine.load(stored);
        expect(hasAdvanced || kind === 'stale' || kind === 'orphan').toBe(true);
        expect(document.read()).toEqual(engine.read(stored));
      }
    }),
    { numRuns: 5 },
  );
});

it('a change that waits for its dependency survives a compaction, and appears when that arrives', () => {
  const first = engine.edit([], 'aa', editOf(1))!;
  const second = engine.edit([first], 'aa', (draft) => (draft['n'] = 2))!;
  const compacted = engine.compact([second]).bytes;
  const document = engine.load([compacted]);
  expect([document.read(), document.advance([compacted, first]), document.read()]).toEqual([
    {},
    true,
    { lines: [1], n: 2 },
  ]);
  expect(Automerge.toJS(Automerge.loadIncremental(Automerge.init(), concatChunks([compacted, first])))).toEqual(
    document.read(),
  );
});

it('a read returns a copy, with the special values of Automerge', () => {
  const content = { at: new Date(1), bytes: Uint8Array.of(1), count: new Automerge.Counter(2), list: [{ a: 1 }] };
  const document = engine.load([]);
  document.save('aa', { content: { ...content, raw: new Automerge.ImmutableString('x') }, mergeStrings: false });
  const read = document.read() as typeof content;
  expect(read).toEqual({ ...content, raw: new Automerge.ImmutableString('x') });
  expect(document.save('aa', { content: read, mergeStrings: false })).toBeNull();
  read.at.setTime(2);
  read.bytes[0] = 2;
  read.list.pop();
  expect(document.read()).toMatchObject(content);
});

it('conflicts list the losers of every kind in maps and lists, but not one that equals the winner', () => {
  const base = engine.edit([], 'aa', (draft) => (draft['in'] = { list: [0] }))!;
  const assign = (actor: string, value: unknown): Uint8Array =>
    engine.edit([base], actor, (draft) => {
      const inner = draft['in'] as { list: unknown[]; same: string };
      inner.list[0] = value;
      inner.same = 'same';
    })!;
  const values = [{ a: ['x'] }, new Date(5), 'text', null, 2n ** 60n];
  const chunks = [base, ...values.map((value, at) => assign(`b${at}`, value))];
  const value = (engine.read(chunks) as { in: { list: unknown[] } }).in.list[0];
  expect(engine.conflicts(chunks)).toEqual([{ path: ['in', 'list', 0], value, lost: values.slice(0, -1) }]);
});

it('a write to a draft after its edit makes the document load again', () => {
  const document = engine.load([]);
  let kept: Note = {};
  const { bytes } = document.change('aa', (draft: Note) => ((kept = draft).n = 1))!;
  kept.n = 2;
  expect(document.advance([bytes])).toBe(false);
});

it('an increment of a counter that was assigned concurrently shows the total that a new load has', () => {
  const chunks = ['aa', 'bb'].map((actor, at) =>
    engine.edit([], actor, (draft) => (draft['n'] = new Automerge.Counter(10 * at)))!,
  );
  const { change, value } = engine.change(chunks, 'cc', (draft) => (draft['n'] as Automerge.Counter).increment(1));
  expect(value).toEqual(engine.read([...chunks, change!.bytes]));
});
