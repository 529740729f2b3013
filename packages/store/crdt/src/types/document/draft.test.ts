import fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { fillDocument } from './initial.ts';
import { loadDocumentEngine, type DocumentEngine } from '../../index.ts';

type Draft = Record<string, unknown>;

let engine: DocumentEngine;
beforeAll(async () => {
  engine = await loadDocumentEngine();
});

/** Stores the edit `write`, and returns the document as a process without the draft reads it. */
function stored(write: (draft: Draft) => void): unknown {
  const { change, value } = engine.change([], 'aa', write);
  const read = engine.read(change === null ? [] : [change.bytes]);
  expect(value).toEqual(read);
  if (change !== null) expect(engine.inspect(change.bytes, []).operations).toBe(change.operations);
  return read;
}

/** All the ways to write a value into a draft. */
const ways: readonly [string, (draft: Draft, value: unknown) => void, (value: unknown) => unknown][] = [
  ['a member', (draft, value) => void (draft['v'] = value), (v) => ({ v })],
  ['a member of an object', (draft, value) => void (draft['o'] = { a: { v: value } }), (v) => ({ o: { a: { v } } })],
  ['an item of a new list', (draft, value) => void (draft['l'] = [0, [value]]), (v) => ({ l: [0, [v]] })],
  [
    'an item put into a list',
    (draft, value) => {
      draft['l'] = [1, 2];
      const list = draft['l'] as unknown[];
      list.push(value, { v: value });
      list.unshift(value);
      list.splice(1, 1, [value]);
      list[2] = { v: value };
    },
    (v) => ({ l: [v, [v], { v }, v, { v }] }),
  ],
];

describe('numbers in documents', () => {
  it.each(ways)('round-trip unchanged: %s', (_, write, expected) => {
    const numbers = fc.oneof(
      fc.constantFrom(0, -0, 2 ** 53 - 1, 2 ** 53, -(2 ** 53), 2 ** 63, 1e19, 1e300, -1e300, 5e-324, NaN, -Infinity),
      fc.double(),
      fc.integer(),
      fc.bigInt({ min: 2n ** 53n, max: 2n ** 64n - 1n }),
      fc.bigInt({ min: -(2n ** 63n), max: -(2n ** 53n) }),
    );
    fc.assert(
      fc.property(numbers, (number) => {
        expect(stored((draft) => write(draft, number))).toStrictEqual(expected(number));
      }),
      { numRuns: 40 },
    );
  });

  it('can be read and edited if version 0.1 stored them as 64-bit integers', () => {
    const stored = Buffer.from(
      'hW9Kg2iPYyUBbwABqwEBAAAACQEEAgQTBBUUNAJCBVYJVyJwAgAEfwAABH8EAAR/AHwBbgRzYWZlBGh1Z2UEbGlzdAABBAEDAX4CAQKEAX2k' +
        'AQCFAYCAgICAgIAQ/////////w////////////8AAAAAAAAAQMMFAA==',
      'base64',
    );
    // { n: 2 ** 53, safe: 2 ** 53 - 1, huge: 1e300, list: [-(2 ** 53)] }, as version 0.1 stored it.
    const content = { n: 2n ** 53n, safe: 2n ** 53n - 1n, huge: 2n ** 63n - 1n, list: [-(2 ** 53)] };
    expect(engine.read([stored])).toEqual(content);
    const { value } = engine.change([stored], 'bb', (draft) => void (draft['n'] = Number(draft['n']) * 2));
    expect(value).toEqual({ ...content, n: 2 ** 54 });
  });

  it('are read as numbers if they were written as small bigints', () => {
    expect(stored((draft) => void (draft['n'] = 5n))).toEqual({ n: 5 });
  });
});

describe('a value that a document cannot store', () => {
  const deep = (levels: number): unknown => (levels === 0 ? 1 : { a: deep(levels - 1) });

  it.each([
    ['a bigint beyond 64 bits', 2n ** 64n, /64 bits/],
    ['half an emoji', 'ok \ud83d', /surrogate/],
    ['half an emoji in a name', { 'a\ude00': 1 }, /surrogate/],
    ['a function', { f: () => 1 }, /of type function/],
    ['a Map', { m: new Map([[1, 2]]) }, /of type Map/],
    ['a typed array', { m: new Uint16Array(2) }, /of type Uint16Array/],
    ['an invalid date', new Date(NaN), /date is invalid/],
    ['600 levels', deep(600), /500 levels/],
  ])('is refused with its path: %s', (_, value, why) => {
    for (const [, write] of ways) {
      expect(() => stored((draft) => write(draft, value))).toThrow(why);
      expect(() => stored((draft) => write(draft, value))).toThrow(/^(v|o\.a|l\[)/);
    }
    // Automerge still works afterwards.
    expect(stored((draft) => void (draft['n'] = 1))).toEqual({ n: 1 });
  });

  it('is refused, not silently dropped, if a property is named __proto__', () => {
    const value = JSON.parse('{"__proto__":[]}') as Draft;
    for (const [, write] of ways) expect(() => stored((draft) => write(draft, value))).toThrow(/"__proto__"/);
    expect(() => stored((draft) => void (draft['__proto__'] = []))).toThrow(/"__proto__"/);
    expect(() => stored((draft) => fillDocument(draft, value))).toThrow(/"__proto__"/);
  });

  it('is refused with the depth limit even if it is nested 5,000 levels deep', () => {
    expect(() => stored((draft) => void (draft['v'] = deep(5_000)))).toThrow(/500 levels/);
    const fillGiven = (draft: Draft): void => {
      const given: Draft = {};
      draft['v'] = given;
      given['a'] = deep(5_000);
    };
    expect(() => stored(fillGiven)).toThrow(/500 levels/);
    expect(stored((draft) => void (draft['n'] = 1))).toEqual({ n: 1 });
  });

  it('is refused in text edits too: an edit cannot leave half of a surrogate pair', () => {
    const base = [engine.edit([], 'aa', (draft) => void (draft['t'] = 'a😀b'))!];
    const splice = (at: number, deleted: number, insert: string) => () =>
      engine.change(base, 'bb', (_, text) => text.splice(['t'], at, deleted, insert)).value;
    expect(splice(1, 2, '😁')()).toEqual({ t: 'a😁b' });
    for (const cut of [splice(2, 0, 'x'), splice(1, 1, ''), splice(0, 1, '\ud83d')])
      expect(cut).toThrow(/^t: the text has a lone surrogate/);
    expect(() => engine.change(base, 'bb', (_, text) => text.update(['t'], '\ud83d'))).toThrow(/^t: /);
  });

  it('is refused if a document exceeds the depth limit through several assignments', () => {
    const grow = (draft: Draft): void => {
      draft['a'] = deep(499);
      let at = draft;
      while (typeof at['a'] === 'object') at = at['a'] as Draft;
      at['a'] = {};
      (at['a'] as Draft)['b'] = {};
    };
    expect(() => stored(grow)).toThrow(/^a\.a.*500 levels/);
  });
});
