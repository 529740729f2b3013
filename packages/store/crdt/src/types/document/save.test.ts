import * as automerge from '@automerge/automerge';
import fc from 'fast-check';
import { beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { loadDocumentEngine, type DocumentEngine } from './engine.ts';
import { diffSequences } from './sequence-diff.ts';

type Json = Record<string, unknown>;

let engine: DocumentEngine;
beforeAll(async () => {
  engine = await loadDocumentEngine();
});

/** Saves one object after the other, and returns the operations of the second save. */
function costOf(before: Json, after: Json, mergeStrings = false): number {
  const document = engine.load([], 'aa');
  const first = document.save('aa', { content: before, mergeStrings });
  const second = document.save('aa', { content: after, mergeStrings });
  expect(document.read()).toEqual(after);
  expect(engine.read([first!, second ?? first!].map(({ bytes }) => bytes))).toEqual(after);
  document.free();
  return second?.operations ?? 0;
}

it('the ranges of a diff turn one sequence into the other, and keep a longest common subsequence', () => {
  const sequence = fc.array(fc.nat(3), { maxLength: 12 });
  const common = (a: number[], b: number[]): number =>
    a.reduce(
      (row, item) =>
        b.reduce((next, other, j) => [...next, item === other ? row[j]! + 1 : Math.max(row[j + 1]!, next[j]!)], [0]),
      [0, ...b.map(() => 0)],
    )[b.length]!;
  fc.assert(
    fc.property(sequence, sequence, (before, after) => {
      const edited = [...before];
      let kept = before.length;
      for (const { from, to, newFrom, newTo } of diffSequences(before, after))
        kept -= edited.splice(from, to - from, ...after.slice(newFrom, newTo)).length;
      expect([edited, kept]).toEqual([after, common(before, after)]);
    }),
    { numRuns: 300 },
  );
});

it('a diff of sequences with too many differences is a single range', () => {
  const [before, after] = [0, 1].map((odd) =>
    Array.from({ length: 4_000 }, (_, at) => (at % 2 === 0 ? at : at + odd / 2)),
  );
  expect(diffSequences(before!, after!)).toEqual([{ from: 1, to: 4_000, newFrom: 1, newTo: 4_000 }]);
});

it('a save turns any content into any other', () => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b ', '😀', '😁', '\n', 'é'), maxLength: 8 });
  const scalar = fc.oneof(text, fc.constantFrom(null, true, 0, -0, 1.5, 2n ** 60n, new Date(5), Uint8Array.of(1)));
  const { map } = fc.letrec<{ value: unknown; map: Json }>((tie) => ({
    value: fc.oneof({ maxDepth: 2 }, scalar, fc.array(tie('value'), { maxLength: 4 }), tie('map')),
    map: fc.dictionary(fc.constantFrom('a', 'b', 'constructor'), tie('value'), { noNullPrototype: true }),
  }));
  fc.assert(
    fc.property(map, map, fc.boolean(), (before, after, mergeStrings) => void costOf(before, after, mergeStrings)),
    { numRuns: 20 },
  );
});

const prose = 'One sentence follows another. '.repeat(5);
const rows = (...ids: number[]): Json => ({ rows: ids.map((id) => ({ id, name: 'a name' })) });

it.for<[string, Json, Json, number]>([
  [
    'equal content in another order',
    { a: [{ b: 1, c: 2 }], d: new Date(1) },
    { d: new Date(1), a: [{ c: 2, b: 1 }] },
    0,
  ],
  ['an integer and its bigint', { a: 2n ** 60n }, { a: 2n ** 60n }, 0],
  ['one nested field', { a: prose, b: { c: 1, d: 2 } }, { a: prose, b: { c: 1, d: 3 } }, 1],
  ['0 and -0', { a: [{ b: 0 }] }, { a: [{ b: -0 }] }, 2],
  ['a list that loses its first item and gains a last one', rows(1, 2, 3, 4), rows(2, 3, 4, 5), 9],
  ['one field of a list item', rows(1, 2, 3), rows(1, 7, 3), 1],
  ['both ends of a text', { a: prose }, { a: `A ${prose}B` }, 3],
  ['a timestamp, which is replaced', { a: '2027-01-01T00:00:00.000Z' }, { a: '2027-01-01T00:00:01.000Z' }, 25],
])('a save writes only the difference of %s', ([, before, after, operations]) => {
  expect(costOf(before, after)).toBe(operations);
});

const many = <T>(itemOf: (at: number) => T): T[] => Array.from({ length: 200 }, (_, at) => itemOf(at));
const table = (value: unknown): Json => Object.fromEntries(many((at) => [`k${at}`, value]));

it.for<[string, unknown, unknown]>([
  ['numbers of a list', many((at) => at), many((at) => at + 0.5)],
  ['short strings of a list', many((at) => `a${at}`), many((at) => `b${at}`)],
  ['inserts and removals', many((at) => at), many((at) => (at % 4 === 0 ? [] : [at, at + 0.5])).flat()],
  ['empty lists of a table', table(null), table([])],
  ['words of a text', many((at) => `a${at} and`).join(' '), many((at) => `b${at} and`).join(' ')],
])('a save of many changed %s does not scan their container for each', ([, before, after]) => {
  // These two methods of Automerge take time in proportion to the size of the container.
  const handles = Object.getPrototypeOf(automerge.getBackend(automerge.init())) as Record<
    string,
    (id: string) => unknown
  >;
  const scans = ['length', 'text'].map((name) => vi.spyOn(handles, name));
  onTestFinished(() => void vi.restoreAllMocks());
  costOf({ a: before }, { a: after });
  expect(scans.flatMap(({ mock }) => mock.calls).filter(([id]) => id !== '_root').length).toBeLessThan(20);
});

it('concurrent saves of all items of a list keep its length', () => {
  const save = (chunks: Uint8Array[], actor: string, offset: number): Uint8Array =>
    engine.save(chunks, actor, { content: { a: many((at) => at + offset) }, mergeStrings: false }).change!.bytes;
  const base = save([], 'aa', 0);
  expect(engine.read([base, save([base], 'bb', 0.25), save([base], 'cc', 0.5)])).toEqual({ a: many((at) => at + 0.5) });
});

it('a draft knows the length of a list after every kind of edit', () => {
  type List = unknown[] & { deleteAt?: (at: number, count: number) => void };
  const edits: ((list: List) => unknown)[] = [
    ...[1, 'a', {}].map((item) => (list: List) => (list[list.length] = item)),
    (list) => list.push(1, 'a'),
    (list) => list.pop(),
    (list) => list.shift(),
    (list) => list.splice(0, 5, 1),
    (list) => (list.deleteAt ?? list.splice).call(list, 0, 2),
  ];
  fc.assert(
    fc.property(fc.array(fc.constantFrom(...edits)), (chosen) => {
      const model: unknown[] = [];
      const { value } = engine.begin({ a: [] }, 'aa', ({ a }) => {
        for (const edit of chosen) {
          for (const list of [a as List, model]) edit(list);
          expect((a as List).length).toBe(model.length);
        }
      });
      expect(value).toEqual({ a: model });
    }),
    { numRuns: 30 },
  );
});

it('a text whose name has a slash can be edited, and the draft shows each edit', () => {
  expect(costOf({ 'a/b': prose }, { 'a/b': `${prose}B` })).toBe(1);
  engine.begin({ 'a/b': 'old' }, 'aa', (draft, text) => {
    expect(draft['a/b']).toBe('old');
    text.update(['a/b'], 'new');
    expect(draft['a/b']).toBe('new');
    text.splice(['a/b'], 3, 0, 's');
    expect(draft['a/b']).toBe('news');
  });
});

it('mergeStrings edits even a short string in place', () => {
  expect(costOf({ a: 'old bread' }, { a: 'rye bread' }, true)).toBe(3);
});

it('a save names the path of a value that a document cannot store', () => {
  const { bytes } = engine.save([], 'aa', { content: { a: { b: 'undefined' } }, mergeStrings: false }).change!;
  for (const chunks of [[], [bytes]])
    expect(() => engine.save(chunks, 'bb', { content: { a: { b: undefined } }, mergeStrings: false })).toThrow(
      /a\W+b|a\/b/,
    );
});
