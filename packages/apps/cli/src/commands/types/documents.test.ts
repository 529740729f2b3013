import { describe, expect, test } from 'vitest';
import type { DocumentEdit } from './change.ts';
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

function edited(draft: Record<string, unknown>, ...edits: readonly string[]): unknown {
  plainEdit((target, text) => {
    for (const edit of edits) applyEdit(target, parseEdit(edit), text);
  }, draft);
  return draft;
}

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
