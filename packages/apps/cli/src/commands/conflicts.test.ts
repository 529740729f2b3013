import { SkerryError } from '@skerry/client';
import { describe, expect, test } from 'vitest';
import type { ConflictRecord } from '../cluster/database.ts';
import { runCli } from '../program.ts';
import { ciphertextPattern, sopsFile } from '../testing/encrypted-files.ts';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { testTerminal, type TestTerminal } from '../testing/test-terminal.ts';

async function skerry(db: MemoryDatabase, ...args: readonly string[]): Promise<TestTerminal & { code: number }> {
  const terminal = testTerminal();
  const code = await runCli(['conflicts', ...args], terminal, db.connect);
  return Object.assign(terminal, { code });
}

const register = (text: string): ConflictRecord['loser'] => ({ type: 'register', value: Buffer.from(text) });
const stamp = (wallMs: number): ConflictRecord['loserStamp'] => ({ wallMs, counter: 0, replica: 1 as never });
const region = (name: string): ConflictRecord['loserRegion'] => name as never;

const overwrote: Partial<ConflictRecord> = {
  key: 'a',
  reason: 'overwrote',
  timeMs: 3_000,
  loser: register('old'),
  loserStamp: stamp(1_000),
  loserRegion: region('region-1'),
  winner: register('new'),
  winnerStamp: stamp(2_500),
  winnerRegion: region('region-2'),
};

test.each(['ls', 'explain db.sops.json', 'watch --from-start --count 1', 'restore db.sops.json'])(
  'conflicts %s describes the values of an encrypted key, and does not print them',
  async (line) => {
    const db = new MemoryDatabase();
    await runCli(['kv', 'set', 'db.sops.json', 'hunter2'], testTerminal(), db.connect);
    db.ledger.add({
      ...overwrote,
      key: 'db.sops.json',
      loser: register(sopsFile(['password'], ['age1alice'])),
      winner: register('hunter2'),
    });
    const text = (await skerry(db, ...line.split(' '))).printed();
    expect(text).toMatch(/\(encrypted with SOPS, \d+ bytes\)/);
    expect(text).not.toMatch(ciphertextPattern);
    expect(text).not.toContain('hunter2');
  },
);

describe('conflicts ls', () => {
  test('shows loser and winner with their regions, the newest first, across pages and up to a limit', async () => {
    const db = new MemoryDatabase();
    db.ledger.pageMax = 1;
    db.ledger.add(overwrote);
    db.ledger.add({ key: 'b', timeMs: 4_000, loser: { type: 'counter', total: 5n }, reason: 'otherType' });
    db.ledger.add({ key: 'c', timeMs: 5_000 });
    const lines = (await skerry(db, 'ls'))
      .printed()
      .split('\n')
      .slice(1, -1)
      .map((line) => line.split(/ {2,}/));
    expect(lines).toEqual([
      ['0:2', '1970-01-01T00:00:05.000Z', 'c', 'superseded', '(no key)', '-', '(no key)', '-'],
      ['0:1', '1970-01-01T00:00:04.000Z', 'b', 'otherType', '5', '-', '(no key)', '-'],
      ['0:0', '1970-01-01T00:00:03.000Z', 'a', 'overwrote', 'old', 'region-1', 'new', 'region-2'],
    ]);
    expect((await skerry(db, 'ls', '--limit', '2')).printed().split('\n')).toHaveLength(4);
    expect(JSON.parse((await skerry(db, 'ls', '--prefix', 'a', '-o', 'json')).printed())).toMatchObject([
      { id: '0:0', loser: { type: 'register', value: 'old' }, winner: { value: 'new' }, winnerRegion: 'region-2' },
    ]);
  });
});

describe('conflicts explain', () => {
  test('prints each discarded write, the winning write, their regions and times, and the reason, oldest first', async () => {
    const db = new MemoryDatabase();
    db.values.set('a', Buffer.from('new'));
    db.ledger.add(overwrote);
    db.ledger.add({ key: 'ab' });
    db.ledger.add({ ...overwrote, reason: 'superseded', loser: null, loserStamp: stamp(2_500) });
    const run = await skerry(db, 'explain', 'a');
    expect(run.printed()).toBe(`0:0, recorded 1970-01-01T00:00:03.000Z:
  lost: the value "old", written 1970-01-01T00:00:01.000Z in region-1 (version 1)
  to:   the value "new", written 1970-01-01T00:00:02.500Z in region-2 (version 2)
  why:  overwritten by a concurrent write with a timestamp 1500 ms later (last writer wins)
0:2, recorded 1970-01-01T00:00:03.000Z:
  lost: a delete, written 1970-01-01T00:00:02.500Z in region-1 (version 1)
  to:   the value "new", written 1970-01-01T00:00:02.500Z in region-2 (version 2)
  why:  superseded on arrival by a concurrent write in the same millisecond (last writer wins; the logical counter and then the replica ID break the tie)
Now: new
`);
    expect(run.code).toBe(0);
    expect(JSON.parse((await skerry(db, 'explain', 'a', '-o', 'json')).printed())).toMatchObject({
      key: 'a',
      losers: [{ id: '0:0', story: { lost: expect.stringContaining('"old"') as string } }, { id: '0:2' }],
      now: { type: 'register', value: 'new' },
    });
  });

  test.each<[Partial<ConflictRecord>, string]>([
    [
      {
        reason: 'documentDeleted',
        loser: { type: 'document', chunks: [], operations: 2, read: () => Promise.resolve({}) },
      },
      'the deletion of the document\n',
    ],
    [{ reason: 'otherType', loser: register('x') }, "the key's value at that time"],
    [{ reason: 'rejected', loser: register('x') }, "the key's value at that time"],
    [{ reason: 'overwrote', loser: register('x'), winnerRegion: region('region-2') }, 'a delete, written'],
  ])('describes the winner of the conflict %j as %s', async (record, to) => {
    const db = new MemoryDatabase();
    db.ledger.add(record);
    expect((await skerry(db, 'explain', 'k')).printed()).toContain(`  to:   ${to}`);
  });

  test('describes a discarded document change by its operations, and prints a document that lost to another type in full', async () => {
    const db = new MemoryDatabase();
    const loser = { type: 'document' as const, chunks: [], operations: 2, read: () => Promise.resolve({ n: 1 }) };
    db.ledger.add({ loser, reason: 'documentDeleted' });
    db.ledger.add({ loser, reason: 'otherType' });
    const { printed } = await skerry(db, 'explain', 'k');
    expect(
      printed()
        .split('\n')
        .filter((line) => line.startsWith('  lost')),
    ).toEqual([
      expect.stringMatching(/^ {2}lost: a document change \(2 operations\), written/) as string,
      expect.stringMatching(/^ {2}lost: the document {"n":1}, written/) as string,
    ]);
    expect((await skerry(db, 'ls')).printed()).toContain('documentDeleted  a document change (2 operations)');
  });

  test('exits with 2 if the key has no discarded write', async () => {
    const db = new MemoryDatabase();
    db.ledger.add({ key: 'ab' });
    const run = await skerry(db, 'explain', 'a');
    expect([run.code, run.printed()]).toEqual([2, '']);
    expect(run.errors()).toBe('the conflict ledger has no discarded write for a\n');
  });
});

describe('conflicts restore', () => {
  test.each<[ConflictRecord['loser'], unknown[]]>([
    [register('old'), ['set', 'k', { consistent: true, blocking: true }]],
    [null, ['delete', 'k', { consistent: true, blocking: true }]],
    [
      { type: 'multiRegister', values: [Buffer.from('v')], context: 'c' },
      ['update', 'k', { type: 'multiRegister', value: Buffer.from('v'), context: null }],
    ],
    [{ type: 'counter', total: -2n }, ['update', 'k', { type: 'counter', action: 'add', amount: -2n }]],
    [{ type: 'flag', enabled: false }, ['update', 'k', { type: 'flag', action: 'disable' }]],
    [
      { type: 'document', chunks: [Buffer.of(1)], operations: 1, read: () => Promise.resolve({ a: 1 }) },
      ['update', 'k', { type: 'document', changes: Buffer.of(1) }],
    ],
  ])('repeats a discarded write with the operation of its type (case %#)', async (loser, call) => {
    const db = new MemoryDatabase();
    db.ledger.add();
    db.ledger.add({ loser });
    db.ledger.add();
    expect(await skerry(db, 'restore', '0:1')).toMatchObject({ code: 0 });
    expect(db.calls.at(-1)?.slice(0, call.length)).toEqual(call);
  });

  test('given a key, restores its newest discarded write', async () => {
    const db = new MemoryDatabase();
    for (const [key, text] of [
      ['k', 'older'],
      ['k', 'newer'],
      ['k/other', 'another'],
    ] as const)
      db.ledger.add({ key, loser: register(text) });
    expect((await skerry(db, 'restore', 'k')).printed()).toBe('restored\tk\tnewer\n');
  });

  test('adds each element of a discarded set, and honors --local and --as', async () => {
    const db = new MemoryDatabase();
    db.ledger.add({ loser: { type: 'set', elements: [Buffer.from('a'), Buffer.from('b')] } });
    const run = await skerry(db, 'restore', '0:0', '--as', 'other', '--local');
    expect(run.printed()).toBe('restored\tother\t{"a", "b"}\n');
    expect(db.views.get('other')).toEqual({ type: 'set', elements: [Buffer.from('a'), Buffer.from('b')] });
    expect(db.calls.at(-1)?.at(-1)).toEqual({ consistent: false, blocking: true });
  });

  test.each<[Partial<ConflictRecord>, readonly string[], number, string]>([
    [
      { key: 'skerry/lock/b', loser: { type: 'register', value: Buffer.from('x') } },
      ['0:0'],
      2,
      'cannot be restored: it is a lock or election key',
    ],
    [{ loser: { type: 'set', elements: [] } }, ['0:0'], 2, 'cannot be restored: it was a removal'],
    [{ loser: { type: 'counter', total: 0n } }, ['0:0'], 2, 'cannot be restored: it was a reset'],
    [{ loser: null }, ['0:0', '--as', 'x'], 2, 'is a delete and cannot be restored'],
    [{ loser: { type: 'flag', enabled: true }, key: 'typed' }, ['0:0'], 2, 'is no longer a flag'],
    [{}, ['0:1'], 2, 'the conflict ledger of region-1 has no record 0:1'],
    [{}, ['17'], 2, 'has no record for key 17'],
  ])('explains why a record cannot be restored (case %#)', async (record, args, code, why) => {
    const db = new MemoryDatabase();
    db.views.set('typed', { type: 'counter', total: 1n });
    db.ledger.add(record);
    const run = await skerry(db, 'restore', ...args);
    expect([run.code, run.printed()]).toEqual([code, '']);
    expect(run.errors()).toContain(why);
  });

  test('refuses a document change that depends on deleted changes', async () => {
    const db = new MemoryDatabase();
    db.ledger.add({
      loser: { type: 'document', chunks: [Buffer.of(1)], operations: 1, read: () => Promise.resolve({}) },
    });
    db.update = () => Promise.reject(new SkerryError({ code: 'BAD_REQUEST' }));
    const run = await skerry(db, 'restore', '0:0');
    expect([run.code, run.errors()]).toEqual([
      2,
      expect.stringContaining('depends on changes that were deleted with the document') as string,
    ]);
  });

  test('exits with 3 after a timeout', async () => {
    const db = new MemoryDatabase({
      write: { valid: false, timeout: true, value: null, version: null, outcome: 'notApplied' },
    });
    db.ledger.add({ loser: register('x') });
    expect(await skerry(db, 'restore', '0:0', '--no-wait')).toMatchObject({ code: 3 });
  });
});

describe('conflicts watch', () => {
  test('prints new conflicts, and with --from-start the existing ones first', async () => {
    const db = new MemoryDatabase();
    db.ledger.add(overwrote);
    let pages = 0;
    db.ledger.afterPage = () => {
      if (++pages === 3) db.ledger.add({ key: 'b' });
    };
    const line = '0:0\ta\toverwrote\told (region-1)\tto new (region-2)\n';
    const other = '0:1\tb\tsuperseded\t(no key) (-)\tto (no key) (-)\n';
    expect((await skerry(db, 'watch', '--count', '1', '--interval', '1')).printed()).toBe(other);
    expect((await skerry(db, 'watch', '--count', '2', '--from-start')).printed()).toBe(line + other);
    expect(
      JSON.parse((await skerry(db, 'watch', 'a', '--count', '1', '--from-start', '-o', 'json')).printed()),
    ).toMatchObject({ id: '0:0' });
  });
});
