import type { Conflict } from '@skerry/client';
import { describe, expect, test } from 'vitest';
import { explainConflict } from './explanation.ts';
import { ciphertextPattern, sopsFile } from '../../testing/encrypted-files.ts';
import { writeConcurrently, type Write } from '../../testing/faults.ts';
import { startCli, type Run, type TestCli } from '../../testing/test-cli.ts';

function skerry(cli: TestCli, ...args: readonly string[]): Promise<Run> {
  return cli.run(['conflicts', ...args]);
}

const set =
  (key: string, value: string): Write =>
  (db) =>
    db.set(key, value);
const remove =
  (key: string): Write =>
  (db) =>
    db.delete(key);
const count =
  (key: string, amount: number): Write =>
  (db) =>
    db.counter(key).add(amount);
const edit =
  (n: number): Write =>
  (db) =>
    db.document('k').change((draft) => {
      draft['n'] = n;
    });
const time = (ms = NaN): string => new Date(ms).toISOString();

/** Starts two regions. The first write of each pair loses to the second. */
async function startWith(...conflicts: readonly (readonly [Write, Write])[]): Promise<TestCli> {
  const cli = await startCli({ nodes: [1, 1] });
  for (const writes of conflicts) await writeConcurrently(cli, writes);
  return cli;
}

/** Creates `key`, and lets its deletion lose to a write. */
async function loseDelete(cli: TestCli, key: string): Promise<TestCli> {
  await cli.db.set(key, 'first');
  await writeConcurrently(cli, [remove(key), set(key, 'new')]);
  return cli;
}

/** Starts two regions, in which a change of the document `k` has arrived after the document was deleted. */
async function startWithOrphanedChange(): Promise<TestCli> {
  const cli = await startWith();
  await edit(0)(cli.db);
  await writeConcurrently(cli, [
    remove('k'),
    (db) => db.document('k').change((draft) => void Object.assign(draft, { a: 1, b: 2 })),
  ]);
  return cli;
}

async function recordsOf({ db }: TestCli): Promise<Conflict<string>[]> {
  return (await db.conflicts('')).entries.toReversed();
}

test.each(['ls', 'explain db.sops.json', 'watch --from-start --count 1', 'restore db.sops.json'])(
  'conflicts %s describes the values of an encrypted key, and does not print them',
  async (line) => {
    const cli = await startWith([
      set('db.sops.json', sopsFile(['password'], ['age1alice'])),
      set('db.sops.json', 'hunter2'),
    ]);
    const text = (await skerry(cli, ...line.split(' '))).printed();
    expect(text).toMatch(/\(encrypted with SOPS, \d+ bytes\)/);
    expect(text).not.toMatch(ciphertextPattern);
    expect(text).not.toContain('hunter2');
  },
);

describe('conflicts ls', () => {
  test('shows loser and winner with their regions, the newest first, across pages and up to a limit', async () => {
    const cli = await startWith([set('a', 'old'), set('a', 'new')], [count('b', 5), set('b', 'text')]);
    await loseDelete(cli, 'c');
    cli.script = (db) => ({ conflicts: (prefix, options) => db.conflicts(prefix, { ...options, limit: 1 }) });
    const times = (await recordsOf(cli)).map(({ timeMs }) => time(timeMs));
    const lines = (await skerry(cli, 'ls'))
      .printed()
      .split('\n')
      .slice(1, -1)
      .map((line) => line.split(/ {2,}/));
    expect(lines).toEqual([
      ['0:2', times[2], 'c', 'overwrote', '(no key)', 'region-1', 'new', 'region-2'],
      ['0:1', times[1], 'b', 'otherType', '5', '-', 'text', 'region-2'],
      ['0:0', times[0], 'a', 'overwrote', 'old', 'region-1', 'new', 'region-2'],
    ]);
    expect((await skerry(cli, 'ls', '--limit', '2')).printed().split('\n')).toHaveLength(4);
    expect(JSON.parse((await skerry(cli, 'ls', '--prefix', 'a', '-o', 'json')).printed())).toMatchObject([
      { id: '0:0', loser: { type: 'register', value: 'old' }, winner: { value: 'new' }, winnerRegion: 'region-2' },
    ]);
  });
});

describe('conflicts explain', () => {
  test('prints each discarded write, the winning write, their regions and times, and the reason, oldest first', async () => {
    const cli = await startWith();
    await writeConcurrently(cli, [set('a', 'old'), set('a', 'new')], 1_500);
    await writeConcurrently(cli, [set('ab', 'old'), set('ab', 'new')]);
    // The earlier writes of region-1 in this millisecond raise its logical counter.
    const rewrite: Write = async (db) => {
      for (const key of ['x', 'y', 'a']) await db.set(key, 'new');
    };
    await writeConcurrently(cli, [rewrite, remove('a')], 0);
    const [first, , last] = await recordsOf(cli);
    const run = await skerry(cli, 'explain', 'a');
    expect(run.printed()).toBe(`0:0, recorded ${time(first?.timeMs)}:
  lost: the value "old", written ${time(first?.loserStamp?.wallMs)} in region-1 (version ${first?.loserVersion})
  to:   the value "new", written ${time(first?.winnerStamp?.wallMs)} in region-2 (version ${first?.winnerVersion})
  why:  overwritten by a concurrent write with a timestamp 1500 ms later (last writer wins)
0:2, recorded ${time(last?.timeMs)}:
  lost: a delete, written ${time(last?.loserStamp?.wallMs)} in region-2 (version ${last?.loserVersion})
  to:   the value "new", written ${time(last?.loserStamp?.wallMs)} in region-1 (version ${await cli.version('a')})
  why:  superseded on arrival by a concurrent write in the same millisecond (last writer wins; the logical counter and then the replica ID break the tie)
Now: new
`);
    expect(run.code).toBe(0);
    expect(JSON.parse((await skerry(cli, 'explain', 'a', '-o', 'json')).printed())).toMatchObject({
      key: 'a',
      losers: [{ id: '0:0', story: { lost: expect.stringContaining('"old"') as string } }, { id: '0:2' }],
      now: { type: 'register', value: 'new' },
    });
  });

  test.each([
    ['a change of a deleted document', 'the deletion of the document\n', startWithOrphanedChange],
    ['a value that lost to a document', "the key's value at that time", () => startWith([set('k', 'x'), edit(1)])],
    [
      'a value that lost to a delete',
      'a delete, written',
      async () => {
        const cli = await startWith();
        await cli.db.set('k', 'first');
        await writeConcurrently(cli, [set('k', 'x'), remove('k')]);
        return cli;
      },
    ],
  ])('describes the winner over %s as %j', async (_, to, start) => {
    expect((await skerry(await start(), 'explain', 'k')).printed()).toContain(`  to:   ${to}`);
  });

  test('describes the winner over a rejected write as the value at that time', async () => {
    const { to } = await explainConflict({
      id: '0:0',
      key: 'k',
      reason: 'rejected',
      timeMs: 0,
      loser: { type: 'register', value: Buffer.from('x') },
      loserVersion: '1',
      loserStamp: null,
      loserRegion: null,
      winner: null,
      winnerVersion: '1',
      winnerStamp: null,
      winnerRegion: null,
    });
    expect(to).toContain("the key's value at that time");
  });

  test('describes a discarded document change by its operations, and prints a document that lost to another type in full', async () => {
    const cli = await startWithOrphanedChange();
    await writeConcurrently(cli, [edit(1), set('k', 'text')]);
    const { printed } = await skerry(cli, 'explain', 'k');
    expect(
      printed()
        .split('\n')
        .filter((line) => line.startsWith('  lost')),
    ).toEqual([
      expect.stringMatching(/^ {2}lost: a document change \(2 operations\), written/) as string,
      expect.stringMatching(/^ {2}lost: the document {"n":1}, written/) as string,
    ]);
    expect((await skerry(cli, 'ls')).printed()).toContain('documentDeleted  a document change (2 operations)');
  });

  test('exits with 2 if the key has no discarded write', async () => {
    const cli = await startWith([set('ab', 'old'), set('ab', 'new')]);
    const run = await skerry(cli, 'explain', 'a');
    expect([run.code, run.printed()]).toEqual([2, '']);
    expect(run.errors()).toBe('the conflict ledger has no discarded write for a\n');
  });
});

describe('conflicts restore', () => {
  test.each<[string, Write, string, string]>([
    ['register', set('k', 'old'), 'kv', 'old\n'],
    ['multi-value register', (db) => db.multi('k').set('v'), 'multi', 'v\n'],
    ['counter', count('k', -2), 'counter', '-2\n'],
    ['flag', (db) => db.flag('k').disable({ regions: 1 }), 'flag', 'disabled\n'],
    ['document', edit(1), 'doc', '{\n  "n": 1\n}\n'],
  ])('repeats the discarded write of a %s', async (...[, write, command, out]) => {
    const cli = await startWith(
      [set('a', '1'), set('a', '2')],
      [write, set('k', 'new')],
      [set('z', '1'), set('z', '2')],
    );
    await cli.db.delete('k');
    const { code, out: json } = await cli.line('conflicts restore 0:1 -o json');
    expect([code, JSON.parse(json)]).toMatchObject([0, { id: '0:1', key: 'k', outcome: 'applied' }]);
    expect(JSON.parse(json)).not.toHaveProperty('receipt');
    expect(await cli.line(`${command} get k`)).toMatchObject({ code: 0, out });
  });

  test('repeats a discarded delete', async () => {
    const cli = await loseDelete(await startWith(), 'k');
    expect(await cli.line('conflicts restore 0:0')).toMatchObject({ code: 0, out: 'restored\tk\t(deleted)\n' });
    expect(await cli.keys()).toEqual([]);
  });

  test('given a key, restores its newest discarded write', async () => {
    const cli = await startWith(
      [set('k', 'older'), set('k', '1')],
      [set('k', 'newer'), set('k', '2')],
      [set('k/other', 'another'), set('k/other', '3')],
    );
    expect((await skerry(cli, 'restore', 'k')).printed()).toBe('restored\tk\tnewer\n');
    expect(cli.calls.argumentsOf('set').map((call) => call[2])).toEqual([
      { consistent: true, blocking: false as const, timeoutMs: 30_000 },
    ]);
  });

  test('adds each element of a discarded set, and honors --local and --as', async () => {
    const cli = await startWith([
      (db) => Promise.all(['a', 'b'].map((one) => db.setOf('k').add(one))),
      set('k', 'new'),
    ]);
    const run = await skerry(cli, 'restore', '0:0', '--as', 'other', '--local');
    expect(run.printed()).toBe('restored\tother\t{"a", "b"}\n');
    await cli.cluster.converged();
    expect((await cli.db.setOf('other').values()).value).toEqual(['a', 'b']);
    expect(cli.calls.argumentsOf('setOf.add').at(-1)?.at(-1)).toEqual({
      consistent: false,
      blocking: false as const,
      timeoutMs: 30_000,
    });
  });

  const losing =
    (write: Write, key = 'k') =>
    (): Promise<TestCli> =>
      startWith([write, set(key, 'new')]);

  test.each([
    ['0:0', 'cannot be restored: it is a lock or election key', losing(set('skerry/lock/b', 'x'), 'skerry/lock/b')],
    [
      '0:0',
      'cannot be restored: it was a removal',
      losing((db) =>
        db
          .setOf('k')
          .add('a')
          .then(() => db.setOf('k').remove('a')),
      ),
    ],
    [
      '0:0',
      'cannot be restored: it was a reset',
      losing((db) =>
        db
          .counter('k')
          .add(1)
          .then(() => db.counter('k').reset()),
      ),
    ],
    ['0:0 --as x', 'is a delete and cannot be restored', async () => loseDelete(await startWith(), 'k')],
    ['0:0', 'is no longer a flag. Use --as OTHERKEY', losing((db) => db.flag('k').enable())],
    ['0:1', 'the conflict ledger of region-1 has no record 0:1', losing(set('k', 'old'))],
    ['17', 'has no record for key 17', losing(set('k', 'old'))],
    ['0:0', 'depends on changes that were deleted with the document', startWithOrphanedChange],
  ])('refuses %s with the explanation "%s"', async (args, why, start) => {
    const cli = await start();
    expect(await cli.line(`conflicts restore ${args}`)).toEqual({
      code: 2,
      out: '',
      err: expect.stringContaining(why),
    });
  });

  test('exits with 3 after a timeout', async () => {
    const cli = await startWith([set('k', 'old'), set('k', 'new')]);
    cli.script = (db) => ({
      set: (...write) => {
        cli.cluster.disconnect(db);
        return db.set(...write);
      },
    });
    expect(await skerry(cli, 'restore', '0:0', '--no-wait')).toMatchObject({ code: 3 });
  });
});

describe('conflicts watch', () => {
  test('prints new conflicts, and with --from-start the existing ones first', async () => {
    const cli = await startWith([set('a', 'old'), set('a', 'new')]);
    let pages = 0;
    cli.script = (db) => ({
      conflicts: async (prefix, options) => {
        if (++pages === 4) await writeConcurrently(cli, [count('b', 5), set('b', 'text')]);
        return db.conflicts(prefix, options);
      },
    });
    const line = '0:0\ta\toverwrote\told (region-1)\tto new (region-2)\n';
    const other = '0:1\tb\totherType\t5 (-)\tto text (region-2)\n';
    expect((await skerry(cli, 'watch', '--count', '1', '--interval', '1')).printed()).toBe(other);
    expect((await skerry(cli, 'watch', '--count', '2', '--from-start')).printed()).toBe(line + other);
    expect(
      JSON.parse((await skerry(cli, 'watch', 'a', '--count', '1', '--from-start', '-o', 'json')).printed()),
    ).toMatchObject({ id: '0:0' });
  });
});
