import { describe, expect, test } from 'vitest';
import { runCli } from '../../program.ts';
import { startWithoutQuorum } from '../../testing/faults.ts';
import { runOnce, startCli, type TestCli } from '../../testing/test-cli.ts';
import { testTerminal } from '../../testing/test-terminal.ts';
import { unloadableDocument } from '../../testing/unloadable-document.ts';

async function printed(cli: TestCli, ...args: readonly string[]): Promise<[number, string]> {
  const run = await cli.run(args);
  return [run.code, run.printed()];
}

/** The output of the write that gave the key its current version. */
async function applied(cli: TestCli, key: string, value: string): Promise<string> {
  return `applied\tversion ${await cli.version(key)}\t${value}\n`;
}

describe('counter', () => {
  test('adds 1 by default, accepts negative amounts, and prints totals above 2^53 exactly', async () => {
    const cli = await startCli();
    expect(await printed(cli, 'counter', 'get', 'c')).toEqual([2, '']);
    expect(await printed(cli, 'counter', 'add', 'c')).toEqual([0, await applied(cli, 'c', '1')]);
    expect((await cli.run(['counter', 'add', 'c', '9007199254740992'])).code).toBe(1);
    for (const amount of ['9007199254740991', '5', '-4']) await cli.run(['counter', 'add', 'c', amount]);
    expect(await printed(cli, 'counter', 'get', 'c')).toEqual([0, '9007199254740993\n']);
    expect(JSON.parse((await printed(cli, 'counter', 'get', 'c', '-o', 'json'))[1])).toEqual({
      valid: true,
      timeout: false,
      view: { type: 'counter', total: '9007199254740993' },
      version: await cli.version('c'),
      stamp: (await cli.db.counter('c').get()).stamp,
      region: 'region-1',
    });
    expect(await printed(cli, 'counter', 'reset', 'c')).toEqual([0, await applied(cli, 'c', '0')]);
  });

  test('prints a receipt for a quorum-less add, with either --local or --no-consistent', async () => {
    const cli = await startCli({ nodes: [2] });
    for (const [flag, total] of [
      ['--local', 2],
      ['--no-consistent', 4],
    ] as const) {
      expect(await printed(cli, 'counter', 'add', 'c', '2', flag, '--copies', '2')).toEqual([
        0,
        expect.stringMatching(`^accepted\treceipt region-1:0:[0-9a-f-]+\t${total}\n$`),
      ]);
      expect(cli.calls.argumentsOf('counter.add').at(-1)).toEqual([
        2n,
        { consistent: false, blocking: false as const, timeoutMs: 30_000, w: 2 },
      ]);
      await cli.cluster.converged();
    }
  });

  test('exits with 3 after a timeout, and reports the outcome of the write', async () => {
    const cli = await startWithoutQuorum();
    const run = await cli.run(['counter', 'add', 'c', '--timeout', '50']);
    expect([run.code, run.errors()]).toEqual([
      3,
      'timeout, not applied: the write had no effect and is safe to retry\n',
    ]);
  });
});

describe('bounded', () => {
  test('take subtracts from the available amount, and exits with 2 if that is too small', async () => {
    const cli = await startCli();
    expect(await printed(cli, 'bounded', 'add', 'c', '3')).toEqual([0, await applied(cli, 'c', '3')]);
    expect(await printed(cli, 'bounded', 'take', 'c')).toEqual([0, await applied(cli, 'c', '2')]);
    expect(await printed(cli, 'bounded', 'get', 'c')).toEqual([0, '2\n']);
    expect((await cli.run(['bounded', 'gather', 'c'])).code).toBe(1);
    expect((await cli.run(['bounded', 'take', 'c', '5'])).code).toBe(2);
  });

  test('a refused take names the regions that hold the rest, and says if it is out of reach', async () => {
    const cli = await startCli({ nodes: [1, 1] });
    await cli.line('bounded add c 10');
    await cli.cluster.advance(30_000);
    const refusalOf = async (amount: number): Promise<string> => (await cli.line(`bounded take c ${amount}`)).err;
    cli.cluster.stop('region-2');
    expect(await refusalOf(8)).toMatch(/^refused: 10\nThis region holds 5; region-2 holds 5\. .* try again shortly\n$/);
    await cli.cluster.advance(30_000);
    expect(await refusalOf(8)).toContain(
      "region-2 holds 5 and is down. No other region can take a lost region's share",
    );
    await cli.line('region evict region-2 --yes --force');
    expect(await refusalOf(8)).toContain('region-2 holds 5 and is evicted');
    expect(await refusalOf(11)).toBe('refused: 10\n');
  });
});

describe('set', () => {
  test('adds, removes and lists elements, and "has" reports membership in its exit code', async () => {
    const cli = await startCli();
    await cli.run(['set', 'add', 's', 'red']);
    await cli.run(['set', 'add', 's', '-'], { input: 'blue\u001b[2J' });
    expect(await printed(cli, 'set', 'values', 's')).toEqual([0, 'blue\\u001b[2J\nred\n']);
    expect(await printed(cli, 'set', 'has', 's', 'red')).toEqual([0, 'true\n']);
    await cli.run(['set', 'remove', 's', 'red']);
    expect(await printed(cli, 'set', 'has', 's', 'red')).toEqual([2, 'false\n']);
    expect(await printed(cli, 'set', 'has', 'none', 'red')).toEqual([2, 'false\n']);
  });

  test('prints all elements as base64 in JSON if one of them is not UTF-8', async () => {
    const cli = await startCli();
    for (const element of ['a', Buffer.of(0xff)]) await cli.db.setOf('s').add(element);
    expect(JSON.parse((await printed(cli, 'set', 'values', 's', '-o', 'json'))[1])).toMatchObject({
      view: { type: 'set', elementsBase64: ['YQ==', '/w=='] },
    });
  });
});

test('flag enable and flag disable change what flag get prints', async () => {
  const cli = await startCli();
  expect(await printed(cli, 'flag', 'enable', 'f')).toEqual([0, await applied(cli, 'f', 'enabled')]);
  expect(await printed(cli, 'flag', 'disable', 'f')).toEqual([0, await applied(cli, 'f', 'disabled')]);
  expect(await printed(cli, 'flag', 'get', 'f')).toEqual([0, 'disabled\n']);
  expect(await printed(cli, 'flag', 'get', 'none')).toEqual([2, '']);
});

test('multi get prints all values with a context, and multi set --context replaces them', async () => {
  const cli = await startCli();
  await cli.run(['multi', 'set', 'm', 'anna']);
  await cli.run(['multi', 'set', 'm', 'ben']);
  const both = await cli.run(['multi', 'get', 'm']);
  const { context } = await cli.db.multi('m').get();
  expect([both.code, both.printed(), both.errors()]).toEqual([0, 'anna\nben\n', `context ${context}\n`]);
  expect(await printed(cli, 'multi', 'set', 'm', 'cleo', '--context', context ?? '')).toEqual([
    0,
    await applied(cli, 'm', '"cleo"'),
  ]);
});

test('a key of another type is refused with exit code 2', async () => {
  const cli = await startCli();
  await cli.db.flag('k').enable();
  const run = await cli.run(['counter', 'get', 'k']);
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
    const run = await runOnce(args);
    expect([run.code, run.printed()]).toEqual([1, '']);
    expect(run.errors()).toContain(message);
    // A write command lists the regions while it checks its arguments.
    expect((run.cli?.calls.names ?? []).filter((name) => name !== 'regions' && name !== 'close')).toEqual([]);
  });
});

describe('doc', () => {
  test('is set from an argument or standard input, edited, and printed as JSON', async () => {
    const cli = await startCli();
    expect(await printed(cli, 'doc', 'get', 'd')).toEqual([2, '']);
    await cli.run(['doc', 'set', 'd', '-'], { input: '{"title":"a"}' });
    await cli.run(['doc', 'edit', 'd', 'count:=2', '--delete', 'title']);
    expect(await printed(cli, 'doc', 'get', 'd')).toEqual([0, '{\n  "count": 2\n}\n']);
    expect(await printed(cli, 'doc', 'set', 'd', '{"count":3}')).toEqual([0, await applied(cli, 'd', '{"count":3}')]);
    expect(await cli.run(['doc', 'set', 'd', '--file', '/nonexistent'])).toMatchObject({ code: 1 });
  });

  test('an edit of a path that does not exist exits with 1 and explains why', async () => {
    const cli = await startCli();
    const run = await cli.run(['doc', 'edit', 'd', 'a[0]=x']);
    expect([run.code, run.errors()]).toEqual([1, 'skerry: a[0] does not exist; use a[] to append\n']);
  });

  test('watch prints a line per state, and exits with 2 when the key changes its type', async () => {
    const cli = await startCli();
    await cli.line('doc set d {"n":1}');
    expect(await printed(cli, 'doc', 'watch', 'd', '--count', '1', '-o', 'json')).toEqual([
      0,
      `{"document":{"n":1},"version":"${await cli.version('d')}"}\n`,
    ]);
    const deleted = await cli.watch(['doc', 'watch', 'd', '--count', '2'], () => cli.db.delete('d'));
    expect([deleted.code, deleted.printed()]).toEqual([0, '{"n":1}\n(deleted)\n']);
    const run = await cli.watch(['doc', 'watch', 'd'], () => cli.db.set('d', 'text'));
    expect([run.code, run.errors()]).toEqual([2, 'skerry: d is now a register, not a document\n']);
  });

  test('large numbers and -0 are printed exactly by doc set, doc get and kv ls', async () => {
    const numbers = '{"big":9007199254740993,"huge":1e+300,"minus":-0}';
    const cli = await startCli();
    expect((await cli.run(['doc', 'set', 'd', '-'], { input: `\uFEFF${numbers}\r\n` })).printed()).toContain(numbers);
    expect((await printed(cli, 'doc', 'get', 'd', '-o', 'json'))[1]).toContain(numbers);
    expect((await printed(cli, 'kv', 'ls'))[1]).toContain(numbers);
    expect((await printed(cli, 'kv', 'ls', '-o', 'json'))[1]).toContain(numbers);
  });

  test('a document that cannot be loaded does not hide other keys from kv ls and kv watch', async () => {
    const cli = await startCli();
    await cli.line('doc set bad {"n":1}');
    await cli.db.set('good', 'v');
    cli.script = (db) => unloadableDocument(db, 'bad');
    for (const format of ['json', 'table']) {
      for (const command of [['ls'], ['watch', '', '--prefix', '--from-state', '--count', '2']]) {
        const [code, text] = await printed(cli, 'kv', ...command, '-o', format);
        expect([code, text]).toEqual([0, expect.stringMatching(/bad.*too long a history[^]*good.*v/)]);
      }
    }
  });

  test('input that is not UTF-8 is rejected with its line number', async () => {
    const terminal = testTerminal({ input: Buffer.from('{"a":\n"caf\u00e9"}', 'latin1') });
    expect(await runCli(['doc', 'set', 'd', '-'], terminal, (await startCli()).connect)).toBe(1);
    expect(terminal.errors()).toContain('standard input: line 2 is not UTF-8');
  });
});
