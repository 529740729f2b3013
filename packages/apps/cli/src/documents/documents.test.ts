import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { DocumentEdit } from '../types/change.ts';
import { applyJson, type JsonObject } from './apply-json.ts';
import { applyEdit, parseDelete, parseEdit } from './edits.ts';

/** Runs an edit on plain JSON. Returns the string edits that it made, which Automerge would merge. */
function plainEdit(edit: DocumentEdit, draft: Record<string, unknown>): unknown[] {
  const made: unknown[] = [];
  const change = (path: readonly (string | number)[], edited: (text: string) => string): void => {
    const parent = path
      .slice(0, -1)
      .reduce<unknown>((at, step) => (at as Record<string | number, unknown>)[step], draft);
    const last = path.at(-1) ?? '';
    const container = parent as Record<string | number, string>;
    container[last] = edited(container[last] ?? '');
  };
  edit(draft, {
    splice: (path, at, deleteCount, insert) => {
      made.push(['splice', path.join('.'), at, deleteCount, insert]);
      change(path, (text) => text.slice(0, at) + insert + text.slice(at + deleteCount));
    },
    update: (path, text) => {
      made.push(['update', path.join('.'), text]);
      change(path, () => text);
    },
  });
  return made;
}

function edited(draft: JsonObject, ...edits: readonly string[]): unknown {
  plainEdit((target, text) => {
    for (const edit of edits) applyEdit(target, parseEdit(edit), text);
  }, draft);
  return draft;
}

/** Records the writes to an object and its descendants. */
function counted(value: unknown, writes: string[], path = ''): unknown {
  if (typeof value !== 'object' || value === null) return value;
  for (const [key, child] of Object.entries(value))
    (value as JsonObject)[key] = counted(child, writes, `${path}/${key}`);
  return new Proxy(value, {
    set: (target, key, next) => {
      writes.push(`${path}/${String(key)}`);
      return Reflect.set(target, key, next);
    },
    deleteProperty: (target, key) => {
      writes.push(`-${path}/${String(key)}`);
      return Reflect.deleteProperty(target, key);
    },
  });
}

describe('applyJson', () => {
  // A real draft rejects this name, and the plain object in these tests would treat it as its prototype.
  const json = fc.jsonValue({ maxDepth: 3 }).filter((value) => !JSON.stringify(value).includes('"__proto__":'));
  const object = fc.dictionary(fc.constantFrom('a', 'b', 'c'), json, { maxKeys: 3 });

  test('turns any object into any other object', () => {
    fc.assert(
      fc.property(object, object, (from, wanted) => {
        const draft = structuredClone(from) as JsonObject;
        plainEdit((target, text) => applyJson(target, wanted as JsonObject, text), draft);
        expect(JSON.parse(JSON.stringify(draft))).toEqual(JSON.parse(JSON.stringify(wanted)));
      }),
    );
  });

  test.each([
    ['one key of many', { a: 1, b: { c: 1, d: 2 }, e: [1] }, { a: 1, b: { c: 1, d: 3 }, e: [1] }, ['/b/d']],
    ['nothing', { a: [{ b: 1, c: 2 }] }, { a: [{ c: 2, b: 1 }] }, []],
    ['a key that goes and one that comes', { a: 1, b: 2 }, { b: 2, c: 3 }, ['-/a', '/c']],
    ['one item between equal ones', { l: [1, { n: 1 }, 3] }, { l: [1, { n: 2 }, 3] }, ['/l/1/n']],
    ['an item at the end', { l: [1, 2] }, { l: [1, 2, 3] }, ['/l/2', '/l/length']],
  ])('writes only what differs: %s', (_, from, wanted, expected) => {
    const writes: string[] = [];
    const draft = counted(structuredClone(from), writes) as JsonObject;
    plainEdit((target, text) => applyJson(target, wanted, text), draft);
    expect(writes).toEqual(expected);
  });

  test('does not rewrite the list items that follow an inserted or removed item', () => {
    for (const [from, wanted] of [
      [
        [1, 2],
        [0, 1, 2],
      ],
      [
        [0, 1, 2],
        [1, 2],
      ],
    ] as const) {
      const writes: string[] = [];
      const items = (list: readonly number[]): JsonObject => ({ l: list.map((n) => ({ n })) });
      const draft = counted(items(from), writes) as JsonObject;
      plainEdit((target, text) => applyJson(target, items(wanted), text), draft);
      expect(draft).toEqual(items(wanted));
      expect(writes.filter((path) => path.endsWith('/n'))).toEqual([]);
    }
  });

  test('treats a number and a bigint of equal value as unchanged, but not 0 and -0', () => {
    const writes: string[] = [];
    const draft = counted({ a: 2 ** 53, b: 2n ** 60n, c: 0, d: 5n }, writes) as JsonObject;
    const wanted = { a: 2n ** 53n, b: 2n ** 60n, c: -0, d: 5 };
    plainEdit((target, text) => applyJson(target, wanted, text), draft);
    expect(writes).toEqual(['/c']);
  });

  test('edits a string in place, at any depth', () => {
    const draft = { t: 'old bread', l: ['x', { t: 'a' }] };
    const made = plainEdit((target, text) => applyJson(target, { t: 'rye bread', l: ['x', { t: 'b' }] }, text), draft);
    expect(made).toEqual([
      ['update', 't', 'rye bread'],
      ['update', 'l.1.t', 'b'],
    ]);
  });
});

describe('edits of a document', () => {
  test('assign text and JSON, append, replace characters, and create missing parents', () => {
    expect(edited({}, 'title=a=b', 'n:=[1]', 'n[]:=2', 'n[]=x', 'a.b.c=1', '["x.y"]:=null')).toEqual({
      title: 'a=b',
      n: [1, 2, 'x'],
      a: { b: { c: '1' } },
      'x.y': null,
    });
    expect(edited({}, 'lines[]=milk', 'a.tags[]:=1', 'lines[]=eggs')).toEqual({
      lines: ['milk', 'eggs'],
      a: { tags: [1] },
    });
    expect(edited({ t: 'hello', l: ['ab', 1] }, 't[0:1]=J', 't[5:]=!', 'l[0][1:1]=-', 'l[1]:=2')).toEqual({
      t: 'Jello!',
      l: ['a-b', 2],
    });
  });

  test('delete keys and items', () => {
    const draft = { a: { b: 1, c: 2 }, l: [1, 2, 3] };
    plainEdit((target, text) => {
      for (const path of ['a.b', 'l[1]']) applyEdit(target, parseDelete(path), text);
    }, draft);
    expect(draft).toEqual({ a: { c: 2 }, l: [1, 3] });
  });

  test.each([
    ['t[9:10]=x', 't has 5 characters'],
    ['t[]=x', 't is not a list; use t:=[] to make it one'],
    ['n[0:1]=x', 'n is not a string'],
    ['l[5]=x', 'l[5] does not exist; use l[] to append'],
    ['t.x=1', 't.x does not exist: t is not an object'],
    ['[0]=1', '[0]=1 is not a valid edit'],
    ['=1', '=1 is not a valid edit'],
    ['t[0:1]:=1', 'a character range takes text'],
  ])('reject %s with the reason', (edit, message) => {
    expect(() => edited({ t: 'hello', n: 1, l: [] }, edit)).toThrow(message);
  });

  test('reject the deletion of a missing or malformed path', () => {
    expect(() => plainEdit((target, text) => applyEdit(target, parseDelete('x.y'), text), { x: {} })).toThrow(
      'x.y does not exist',
    );
    expect(() => parseDelete('x=1')).toThrow('is not a valid edit');
  });
});
