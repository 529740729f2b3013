import { loadDocumentEngine, type DocumentEngine } from '@skerry/crdt';
import { beforeAll, describe, expect, test } from 'vitest';
import type { JobOutcome } from '../workers/reports.ts';
import type { Chunk } from './jobs.ts';
import { runJob } from './run-job.ts';

let engine: DocumentEngine;
beforeAll(async () => {
  engine = await loadDocumentEngine();
});

let actors = 0;

function tryPatch(chunks: readonly Uint8Array[], patch: string | object): JobOutcome<unknown> {
  const text = typeof patch === 'string' ? patch : JSON.stringify(patch);
  const actor = (++actors).toString(16).padStart(16, '0');
  const format = text.startsWith('[') ? 'jsonPatch' : 'mergePatch';
  return runJob(engine, { kind: 'patch', chunks, format, patch: text, actor });
}

function patched(chunks: readonly Uint8Array[], patch: string | object): Uint8Array[] {
  const outcome = tryPatch(chunks, patch);
  if (outcome.kind !== 'done') throw new Error(JSON.stringify(outcome));
  return outcome.result === null ? [...chunks] : [...chunks, (outcome.result as Chunk).bytes];
}

function textOf(chunks: readonly Uint8Array[]): string {
  const outcome = runJob(engine, { kind: 'read', chunks });
  return outcome.kind === 'done' ? (outcome.result as string) : JSON.stringify(outcome);
}

const documentOf = (value: object): Uint8Array[] => patched([], [{ op: 'add', path: '', value }]);
const nested = (depth: number): string => `${'{"a":'.repeat(depth)}1${'}'.repeat(depth)}`;

describe('a patch', () => {
  test.each<[object, object, object]>([
    [{ a: 'b', b: 'c' }, { a: null, x: null }, { b: 'c' }],
    [{ a: { b: 'c', e: 1 } }, { a: { b: 'd', e: null } }, { a: { b: 'd' } }],
    [{ a: [{ b: 'c' }] }, { a: [1, null] }, { a: [1, null] }],
    [{ a: [1] }, { a: { b: { c: null } } }, { a: { b: {} } }],
    [{ e: null }, { constructor: { toJSON: 1 }, '': 2 }, { e: null, constructor: { toJSON: 1 }, '': 2 }],
    [
      { l: [1, 3] },
      [
        { op: 'add', path: '/l/1', value: [2] },
        { op: 'add', path: '/l/-', value: null },
      ],
      { l: [1, [2], 3, null] },
    ],
    [
      { l: [1, 2], a: 1 },
      [
        { op: 'remove', path: '/l/0' },
        { op: 'remove', path: '/a' },
      ],
      { l: [2] },
    ],
    [{ l: [1, 2] }, [{ op: 'replace', path: '/l/1', value: { a: 1 } }], { l: [1, { a: 1 }] }],
    [{ l: ['a', 'b', 'c'] }, [{ op: 'move', from: '/l/0', path: '/l/2' }], { l: ['b', 'c', 'a'] }],
    [
      { a: { b: [{}] } },
      [
        { op: 'copy', from: '/a', path: '/c' },
        { op: 'add', path: '/c/b/0/x', value: 1 },
      ],
      { a: { b: [{}] }, c: { b: [{ x: 1 }] } },
    ],
    [
      { 'a/b': 1, '~1': { y: 1, x: 2 } },
      [
        { op: 'test', path: '/~01', value: { x: 2, y: 1 } },
        { op: 'remove', path: '/a~1b' },
      ],
      { '~1': { x: 2, y: 1 } },
    ],
    [{ a: 1, b: 2 }, [{ op: 'replace', path: '', value: { b: 3 } }], { b: 3 }],
  ])('turns %j with %j into %j', (before, patch, after) => {
    expect(JSON.parse(textOf(patched(documentOf(before), patch)))).toEqual(after);
  });

  test.each<[string | object, string, string]>([
    [[{ op: 'remove', path: '/l/1' }], 'PATCH_CONFLICT', 'operation 0: the path "/l/1" does not exist'],
    [[{ op: 'replace', path: '/toString', value: 1 }], 'PATCH_CONFLICT', 'does not exist'],
    [[{ op: 'remove', path: '/l/length' }], 'PATCH_CONFLICT', 'does not exist'],
    [[{ op: 'add', path: '/x/y', value: 1 }], 'PATCH_CONFLICT', 'the path "/x" does not exist'],
    [[{ op: 'add', path: '/l/00', value: 1 }], 'PATCH_CONFLICT', 'outside its list'],
    [[{ op: 'add', path: '/s/0', value: 1 }], 'PATCH_CONFLICT', 'not an object or a list'],
    [
      [
        { op: 'remove', path: '/s' },
        { op: 'test', path: '/l/0', value: '1' },
      ],
      'PATCH_CONFLICT',
      'operation 1: the test',
    ],
    [[{ op: 'move', from: '/l', path: '/l/0' }], 'BAD_REQUEST', 'into itself'],
    [[{ op: 'add', path: '/x' }], 'BAD_REQUEST', 'value is required'],
    [[{ op: 'add', path: 'x', value: 1 }], 'BAD_REQUEST', 'JSON Pointer'],
    [[{ op: 'add', path: '/__proto__/x', value: 1 }], 'BAD_REQUEST', '__proto__'],
    ['{"a": [{"\\u005f_proto__": {"x": 1}}]}', 'BAD_REQUEST', '__proto__'],
    ['{"a": 18446744073709551616}', 'BAD_REQUEST', 'does not fit in 64 bits'],
    ['{"a": 1e999}', 'BAD_REQUEST', 'exceeds the range'],
    ['{"a": "\\ud800"}', 'BAD_REQUEST', 'lone surrogate'],
    ['{"a": 1,}', 'BAD_REQUEST', 'not valid JSON'],
    ['[{"op": "test", "path": "/s", "value": 1, "op": "remove"}]', 'BAD_REQUEST', 'op must occur only once'],
    ['[{"op": "move", "from": "/s", "from": "/l", "path": "/t"}]', 'BAD_REQUEST', 'from must occur only once'],
    ['[{"op": "test", "path": "/s", "value": 1, "value": "text"}]', 'BAD_REQUEST', 'value must occur only once'],
    [[{ op: 'test', path: '/s' }], 'BAD_REQUEST', 'value is required'],
    [[{ op: 'test', path: '/x', value: null }], 'PATCH_CONFLICT', 'does not exist'],
    [[{ op: 'test', path: '/l/-', value: 1 }], 'PATCH_CONFLICT', 'does not exist'],
    ['7', 'BAD_REQUEST', 'must be a JSON object'],
  ])('%j is rejected with %s', (patch, code, detail) => {
    const outcome = tryPatch(documentOf({ l: [1], s: 'text' }), patch);
    expect(outcome).toEqual({ kind: 'rejected', code, detail: expect.stringContaining(detail) });
  });

  test('cannot make a document deeper than 500 levels, at once or in steps', () => {
    const tooDeep = { kind: 'rejected', detail: expect.stringContaining('at most 500 levels') };
    expect(tryPatch([], nested(100_000))).toMatchObject(tooDeep);
    const deep = patched([], `[{"op": "add", "path": "", "value": ${nested(300)}}]`);
    expect(textOf(deep)).toBe(nested(300));
    expect(tryPatch(deep, [{ op: 'copy', from: '/a', path: '/a'.repeat(250) }])).toMatchObject(tooDeep);
  });

  test('keeps large integers and floats exact, and writes nothing if it changes nothing', () => {
    const text = '{"f":1e+20,"l":[-9223372036854775808,0.1],"n":9007199254740993,"s":"x","u":18446744073709551615}';
    const chunks = patched([], text);
    expect(textOf(chunks)).toBe(text);
    expect(tryPatch(chunks, text)).toEqual({ kind: 'done', result: null });
    expect(tryPatch(chunks, '[{"op": "test", "path": "/n", "value": 9007199254740992}]').kind).toBe('rejected');
  });

  test.each([
    ['1', '1.0', true],
    ['0', '-0e3', true],
    ['1e20', '100000000000000000000', true],
    ['10000000000000000', '1e16', true],
    ['[{"a": 9007199254740993}]', '[{"a": 9007199254740993.0}]', true],
    ['9007199254740992', '9007199254740993.0', false],
    ['9007199254740992.0', '9007199254740993', false],
    ['0.1', '0.10000000000000001', true],
    ['1', '"1"', false],
    ['"1"', '1', false],
    ['1', 'true', false],
    ['null', 'null', true],
    ['null', '0', false],
    ['"\\u00e9"', '"e\\u0301"', false],
    ['[1, 2]', '[2, 1]', false],
    ['[1, 2]', '[1]', false],
    ['[]', '{}', false],
    ['{"a": 1, "b": null}', '{"a": 1}', false],
    ['{"op": 2}', '{"op": 1, "op": 2}', true],
  ])('that tests %s against %s passes: %s', (stored, tested, passes) => {
    const chunks = patched([], `[{"op": "add", "path": "/v", "value": ${stored}}]`);
    const outcome = tryPatch(chunks, `[{"op": "test", "path": "/v", "value": ${tested}, "ignored": 1}]`);
    expect(outcome).toMatchObject(passes ? { kind: 'done', result: null } : { code: 'PATCH_CONFLICT' });
  });

  test('merges with concurrent patches and with the edits of a client, also in a new document', () => {
    const created = [...patched([], { limits: { a: 1 }, l: [] }), ...patched([], { limits: { b: 2 }, l: [] })];
    const edit = engine.edit(created, 'ff', (draft) => void (draft['l'] as number[]).push(1));
    const all = [...patched(created, [{ op: 'add', path: '/l/-', value: 2 }]), edit ?? expect.unreachable()];
    const { limits, l } = JSON.parse(textOf(all)) as { limits: object; l: number[] };
    expect([limits, l.toSorted((a, b) => a - b)]).toEqual([{ a: 1, b: 2 }, [1, 2]]);
  });
});

test('dates and bytes are shown as strings, and chunks that are not Automerge are rejected', () => {
  const chunk = engine.edit([], 'ff', (draft) => void Object.assign(draft, { b: Uint8Array.of(255), d: new Date(0) }));
  expect(textOf([chunk ?? expect.unreachable()])).toBe('{"b":"/w==","d":"1970-01-01T00:00:00.000Z"}');
  expect(runJob(engine, { kind: 'read', chunks: [Uint8Array.of(1, 2, 3)] })).toMatchObject({ code: 'WRONG_TYPE' });
});

test('an empty patch that creates a document merges with a concurrent creation, in either order', () => {
  const [empty, filled] = [patched([], {}), patched([], { a: 1 })];
  expect(empty).toHaveLength(1);
  expect([textOf([...empty, ...filled]), textOf([...filled, ...empty])]).toEqual(['{"a":1}', '{"a":1}']);
});
