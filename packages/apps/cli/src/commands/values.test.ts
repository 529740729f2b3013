import { describe, expect, test } from 'vitest';
import { runCli } from '../program.ts';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { testTerminal, type TestTerminal } from '../testing/test-terminal.ts';

async function skerry(
  db: MemoryDatabase,
  args: readonly string[],
  input = '',
): Promise<TestTerminal & { code: number }> {
  const terminal = testTerminal({ input });
  const code = await runCli(args, terminal, db.connect);
  return Object.assign(terminal, { code });
}

async function printed(db: MemoryDatabase, ...args: readonly string[]): Promise<[number, string]> {
  const run = await skerry(db, args);
  return [run.code, run.printed()];
}

describe('counter', () => {
  test('adds 1 by default, accepts negative amounts, and prints totals above 2^53 exactly', async () => {
    const db = new MemoryDatabase();
    expect(await printed(db, 'counter', 'get', 'c')).toEqual([2, '']);
    expect(await printed(db, 'counter', 'add', 'c')).toEqual([0, 'applied\tversion 8\t1\n']);
    expect((await skerry(db, ['counter', 'add', 'c', '9007199254740992'])).code).toBe(1);
    for (const amount of ['9007199254740991', '5', '-4']) await skerry(db, ['counter', 'add', 'c', amount]);
    expect(await printed(db, 'counter', 'get', 'c')).toEqual([0, '9007199254740993\n']);
    expect(JSON.parse((await printed(db, 'counter', 'get', 'c', '-o', 'json'))[1])).toEqual({
      valid: true,
      timeout: false,
      view: { type: 'counter', total: '9007199254740993' },
      version: '7',
      region: 'region-1',
    });
    expect(await printed(db, 'counter', 'reset', 'c')).toEqual([0, 'applied\tversion 8\t0\n']);
  });

  test('prints a receipt for a quorum-less add, with either --local or --no-consistent', async () => {
    const write = { valid: true, timeout: false, value: null, version: null, receipt: 'r1' };
    for (const flag of ['--local', '--no-consistent']) {
      const db = new MemoryDatabase({ write });
      expect(await printed(db, 'counter', 'add', 'c', '2', flag, '--copies', '2')).toEqual([
        0,
        'accepted\treceipt r1\n',
      ]);
      expect(db.calls.at(-1)?.at(-1)).toEqual({ consistent: false, blocking: true, w: 2 });
    }
  });

  test('exits with 3 after a timeout, and reports the outcome of the write', async () => {
    const db = new MemoryDatabase({
      write: { valid: false, timeout: true, value: null, version: null, outcome: 'notApplied' },
    });
    const run = await skerry(db, ['counter', 'add', 'c', '--timeout', '50']);
    expect([run.code, run.errors()]).toEqual([
      3,
      'timeout, not applied: the write had no effect and is safe to retry\n',
    ]);
  });
});

describe('bounded', () => {
  test('take subtracts from the available amount, and exits with 2 if that is too small', async () => {
    const db = new MemoryDatabase();
    expect(await printed(db, 'bounded', 'add', 'c', '3')).toEqual([0, 'applied\tversion 8\t3\n']);
    expect(await printed(db, 'bounded', 'take', 'c')).toEqual([0, 'applied\tversion 8\t2\n']);
    expect(await printed(db, 'bounded', 'get', 'c')).toEqual([0, '2\n']);
    expect((await skerry(db, ['bounded', 'gather', 'c'])).code).toBe(1);
    const refused = new MemoryDatabase({
      write: { valid: false, timeout: false, value: null, version: '7', outcome: 'refused' },
    });
    expect((await skerry(refused, ['bounded', 'take', 'c', '5'])).code).toBe(2);
  });
});

describe('set', () => {
  test('adds, removes and lists elements, and "has" reports membership in its exit code', async () => {
    const db = new MemoryDatabase();
    await skerry(db, ['set', 'add', 's', 'red']);
    await skerry(db, ['set', 'add', 's', '-'], 'blue\u001b[2J');
    expect(await printed(db, 'set', 'values', 's')).toEqual([0, 'blue\\u001b[2J\nred\n']);
    expect(await printed(db, 'set', 'has', 's', 'red')).toEqual([0, 'true\n']);
    await skerry(db, ['set', 'remove', 's', 'red']);
    expect(await printed(db, 'set', 'has', 's', 'red')).toEqual([2, 'false\n']);
    expect(await printed(db, 'set', 'has', 'none', 'red')).toEqual([2, 'false\n']);
  });

  test('prints all elements as base64 in JSON if one of them is not UTF-8', async () => {
    const db = new MemoryDatabase();
    db.views.set('s', { type: 'set', elements: [Buffer.from('a'), Buffer.of(0xff)] });
    expect(JSON.parse((await printed(db, 'set', 'values', 's', '-o', 'json'))[1])).toMatchObject({
      view: { type: 'set', elementsBase64: ['YQ==', '/w=='] },
    });
  });
});

test('flag enable and flag disable change what flag get prints', async () => {
  const db = new MemoryDatabase();
  expect(await printed(db, 'flag', 'enable', 'f')).toEqual([0, 'applied\tversion 8\tenabled\n']);
  expect(await printed(db, 'flag', 'disable', 'f')).toEqual([0, 'applied\tversion 8\tdisabled\n']);
  expect(await printed(db, 'flag', 'get', 'f')).toEqual([0, 'disabled\n']);
  expect(await printed(db, 'flag', 'get', 'none')).toEqual([2, '']);
});

test('multi get prints all values with a context, and multi set --context replaces them', async () => {
  const db = new MemoryDatabase();
  await skerry(db, ['multi', 'set', 'm', 'anna']);
  await skerry(db, ['multi', 'set', 'm', 'ben']);
  const both = await skerry(db, ['multi', 'get', 'm']);
  expect([both.code, both.printed(), both.errors()]).toEqual([0, 'anna\nben\n', 'context after 1\n']);
  expect(await printed(db, 'multi', 'set', 'm', 'cleo', '--context', 'after 1')).toEqual([
    0,
    'applied\tversion 8\t"cleo"\n',
  ]);
});

test('a key of another type is refused with exit code 2', async () => {
  const db = new MemoryDatabase();
  db.views.set('k', { type: 'flag', enabled: true });
  const run = await skerry(db, ['counter', 'get', 'k']);
  expect([run.code, run.errors()]).toEqual([2, expect.stringContaining('WRONG_TYPE') as string]);
});

describe('a usage error exits with 1 and sends no request', () => {
  test.each([
    [['counter', 'add', 'c', '1.5'], 'It must be an integer.'],
    [['counter', 'add', 'c', '1', '--copies', '2'], '--copies requires --local'],
    [['set', 'add', 's'], "missing required argument 'element'"],
    [['flag', 'get', 'f', '--views', '2'], '--views requires --local'],
    [['doc', 'set', 'd', '[1]'], 'a document must be a JSON object'],
    [['doc', 'set', 'd', '{'], 'the document is not valid JSON'],
    [['doc', 'set', 'd', '\u001b[31m'], "got '\\u001b'"],
    [['doc', 'set', 'd'], 'doc set needs exactly one document'],
    [['doc', 'edit', 'd'], 'no edits given'],
    [['doc', 'edit', 'd', 'title'], 'title is not a valid edit'],
    [['doc', 'edit', 'd', 'n:=x'], 'n:=x: '],
  ])('skerry %j', async (args, message) => {
    const db = new MemoryDatabase();
    const run = await skerry(db, args);
    expect([run.code, run.printed()]).toEqual([1, '']);
    expect(run.errors()).toContain(message);
    expect(db.calls.filter(([name]) => name !== 'connect')).toEqual([]);
  });
});

describe('doc', () => {
  test('is set from an argument or standard input, edited, and printed as JSON', async () => {
    const db = new MemoryDatabase();
    expect(await printed(db, 'doc', 'get', 'd')).toEqual([2, '']);
    await skerry(db, ['doc', 'set', 'd', '-'], '{"title":"a"}');
    await skerry(db, ['doc', 'edit', 'd', 'count:=2', '--delete', 'title']);
    expect(await printed(db, 'doc', 'get', 'd')).toEqual([0, '{\n  "count": 2\n}\n']);
    expect(await printed(db, 'doc', 'set', 'd', '{"count":3}')).toEqual([0, 'applied\tversion 8\t{"count":3}\n']);
    expect(await skerry(db, ['doc', 'set', 'd', '--file', '/nonexistent'])).toMatchObject({ code: 1 });
  });

  test('an edit of a path that does not exist exits with 1 and explains why', async () => {
    const db = new MemoryDatabase();
    const run = await skerry(db, ['doc', 'edit', 'd', 'a[0]=x']);
    expect([run.code, run.errors()]).toEqual([1, 'skerry: a[0] does not exist; use a[] to append\n']);
  });

  test('watch prints a line per state, and exits with 2 when the key changes its type', async () => {
    const read = (): Promise<unknown> => Promise.resolve({ n: 1 });
    const view = { type: 'document' as const, chunks: [], operations: 1, read };
    const events = [
      { key: 'd', value: null, view, version: '1' },
      { key: 'd', value: null, version: '2' },
    ];
    const watch = [{ cursor: 'c', reset: true, events }];
    expect(await printed(new MemoryDatabase({ watch }), 'doc', 'watch', 'd')).toEqual([0, '{"n":1}\n(deleted)\n']);
    expect(await printed(new MemoryDatabase({ watch }), 'doc', 'watch', 'd', '--count', '1', '-o', 'json')).toEqual([
      0,
      '{"document":{"n":1},"version":"1"}\n',
    ]);
    const other = [{ cursor: 'c', reset: false, events: [{ key: 'd', value: Buffer.of(1), version: '3' }] }];
    const run = await skerry(new MemoryDatabase({ watch: other }), ['doc', 'watch', 'd']);
    expect([run.code, run.errors()]).toEqual([2, 'skerry: d is now a register, not a document\n']);
  });

  test('large numbers and -0 are printed exactly by doc set, doc get and kv ls', async () => {
    const numbers = '{"big":9007199254740993,"huge":1e+300,"minus":-0}';
    const db = new MemoryDatabase();
    expect((await skerry(db, ['doc', 'set', 'd', '-'], `\uFEFF${numbers}\r\n`)).printed()).toContain(numbers);
    expect((await printed(db, 'doc', 'get', 'd', '-o', 'json'))[1]).toContain(numbers);
    expect((await printed(db, 'kv', 'ls'))[1]).toContain(numbers);
    expect((await printed(db, 'kv', 'ls', '-o', 'json'))[1]).toContain(numbers);
  });

  test('a document that cannot be loaded does not hide other keys from kv ls and kv watch', async () => {
    const read = (): Promise<unknown> => Promise.reject(new Error('too long a history'));
    const view = { type: 'document' as const, chunks: [], operations: 1, read };
    const events = [
      { key: 'bad', value: null, view, version: '1' },
      { key: 'good', value: Buffer.from('v'), version: '2' },
    ];
    for (const format of ['json', 'table']) {
      const db = new MemoryDatabase({ watch: [{ cursor: 'c', reset: true, events }] });
      db.views.set('bad', view);
      db.values.set('good', Buffer.from('v'));
      for (const command of [['ls'], ['watch', '', '--prefix']]) {
        const [code, text] = await printed(db, 'kv', ...command, '-o', format);
        expect([code, text]).toEqual([0, expect.stringMatching(/bad.*too long a history[^]*good.*v/)]);
      }
    }
  });

  test('input that is not UTF-8 is rejected with its line number', async () => {
    const terminal = testTerminal({ input: Buffer.from('{"a":\n"caf\u00e9"}', 'latin1') });
    expect(await runCli(['doc', 'set', 'd', '-'], terminal, new MemoryDatabase().connect)).toBe(1);
    expect(terminal.errors()).toContain('standard input: line 2 has the byte 0xE9');
  });
});
