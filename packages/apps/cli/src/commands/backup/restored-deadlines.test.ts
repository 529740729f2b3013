import { describe, expect, test } from 'vitest';
import { writeConcurrently } from '../../testing/faults.ts';
import { startCli, type TestCli } from '../../testing/test-cli.ts';

const wallMs = Date.UTC(2_020);
const [soon, later] = [wallMs + 60_000, wallMs + 3_600_000];

/** The deadline of each stored key, or `hidden`. */
async function deadlinesIn({ db, cluster }: TestCli): Promise<object> {
  const { entries } = await cluster.finish(db.list('', { withExpired: true }));
  return Object.fromEntries(
    entries.map(({ key, expired, expiresAtMs }) => [key, expired ? 'hidden' : (expiresAtMs ?? null)]),
  );
}

describe('an import', () => {
  test.each(['', ' --local'])('keeps the deadlines of an export, and counts those that have passed%s', async (flag) => {
    const source = await startCli({ wallMs });
    await source.db.set('gone', 'v', { expiresAtMs: soon });
    await source.db.set('session', 'v', { expiresAtMs: later });
    for (const element of ['a', 'b']) await source.db.setOf('cart').add(element, { expiresAtMs: later });
    await source.db.document('draft').change((draft) => void (draft['n'] = 1), { expiresAtMs: later });
    const { out: input } = await source.line('kv export -');
    const cli = await startCli({ wallMs: soon });
    await cli.db.setOf('cart').add('a');
    expect(await cli.line(`kv import -${flag}`, { input })).toMatchObject({
      code: 0,
      out: expect.stringContaining('; skipped 0; left out 1\n'),
      err: 'left out 1: the deadline has passed\n',
    });
    await cli.cluster.advance(1_000);
    expect(await deadlinesIn(cli)).toEqual({ session: later, cart: later, draft: later });
    expect((await cli.db.setOf('cart').values()).value).toEqual(['a', 'b']);
  });

  test.each(['"tomorrow"', '1.5', '1800000000'])('refuses the deadline %s', async (deadline) => {
    const cli = await startCli();
    const { code, err } = await cli.line('kv import -', {
      input: `{"key":"k","value":"v","expiresAtMs":${deadline}}\n`,
    });
    expect([code, err, await cli.keys()]).toEqual([1, expect.stringContaining('"expiresAtMs" must be'), []]);
  });
});

describe('a rollback', () => {
  test.each([later, null])('shows and undoes a change of only the deadline, to %s', async (changed) => {
    const cli = await startCli({ wallMs });
    await cli.db.set('k', 'v', { expiresAtMs: soon });
    await cli.db.expireAt('k', changed);
    expect((await cli.line('kv diff k')).out).toMatch(
      /^--- k .*expires 2020-01-01T00:01:00.000Z\)\n.*\nOnly the deadline differs\n$/,
    );
    for (const expected of [soon, changed]) {
      expect(await cli.line('kv rollback k')).toMatchObject({ code: 0 });
      expect(await deadlinesIn(cli)).toEqual({ k: expected });
    }
  });

  test.each([0, 2_000])('of a prefix skips passed deadlines and removes values that expired %i ms ago', async (ms) => {
    const cli = await startCli({ wallMs });
    const { db, cluster } = cli;
    for (const key of ['p/expired', 'p/replaced']) await db.set(key, 'then', { expiresAtMs: soon });
    await db.set('p/shortened', 'then', { expiresAtMs: later });
    const { revision } = (await db.history('p/shortened')).entries[0]!;
    await db.set('p/replaced', 'now');
    await db.expireAt('p/shortened', soon);
    await db.set('p/created', 'now', { expiresAtMs: soon });
    cluster.moveClock(soon - wallMs);
    if (ms > 0) await cluster.advance(ms);
    const { changes } = await cluster.finish(db.diff('p/', { prefix: true, revision }));
    expect(changes.map(({ key, to }) => [key, to])).toEqual([
      ['p/expired', null],
      ['p/replaced', 'now'],
      ['p/shortened', null],
    ]);
    expect((await cli.line(`kv rollback p/ --prefix --revision ${revision}`)).out).toMatch(
      /^rolled back 2 keys .*, deleting 1; 2 skipped \(expired\)/,
    );
    for (const key of ['p/expired', 'p/replaced'])
      expect(await cluster.finish(db.rollback(key))).toMatchObject({ changes: [], expired: [key] });
    expect(await deadlinesIn(cli)).toEqual({ 'p/expired': 'hidden', 'p/replaced': null, 'p/shortened': later });
    expect(await db.get('p/expired', { revision })).toMatchObject({ value: 'then', expiresAtMs: soon });
  });
});

describe('a restore from the conflict ledger', () => {
  test('writes the deadline of the discarded value, and is refused once that has passed', async () => {
    const cli = await startCli({ wallMs, nodes: [1, 1] });
    await writeConcurrently(cli, [(db) => db.set('k', 'lost', { expiresAtMs: soon }), (db) => db.set('k', 'won')]);
    await cli.line('conflicts restore k --as copy');
    expect(await deadlinesIn(cli)).toEqual({ k: null, copy: soon });
    cli.cluster.moveClock(soon - wallMs);
    const { code, err } = await cli.line('conflicts restore k');
    expect([code, err, await cli.text('k')]).toEqual([2, expect.stringContaining('its deadline has passed'), 'won']);
    const [, advice = ''] = /run: skerry (.*)/.exec(err) ?? [];
    expect(await cli.line(advice)).toMatchObject({ code: 0, out: expect.stringContaining('lost') });
  });

  describe('of a part of a value', () => {
    async function startWithLostField(): Promise<TestCli> {
      const cli = await startCli({ wallMs, nodes: [1, 1] });
      await cli.db.map('k').update({ name: 'Ana' }, { expiresAtMs: soon });
      await writeConcurrently(cli, [
        (db) => db.map('k').update({ plan: 'free' }),
        (db) => db.map('k').update({ plan: 'pro' }),
      ]);
      return cli;
    }
    const gone = { code: 2, err: expect.stringContaining('k has expired or was deleted') };

    test('brings back no map that has expired, whether it is hidden or deleted', async () => {
      const cli = await startWithLostField();
      await cli.line('conflicts restore k --as copy');
      expect(await deadlinesIn(cli)).toEqual({ k: soon, copy: soon });
      await cli.db.delete('copy');
      cli.cluster.moveClock(soon - wallMs);
      for (const flag of ['', ' --local', ' --as k'])
        expect(await cli.line(`conflicts restore k${flag}`)).toMatchObject(gone);
      expect(await deadlinesIn(cli)).toEqual({ k: 'hidden' });
      await cli.db.delete('k');
      expect(await cli.line('conflicts restore k')).toMatchObject(gone);
    });

    test('saves the field of an expired map under another key, as its refusal advises', async () => {
      const cli = await startWithLostField();
      cli.cluster.moveClock(soon - wallMs);
      expect(await cli.line('conflicts restore k --as copy')).toMatchObject({ code: 0 });
      expect((await cli.db.map('copy').get()).value).toEqual({ plan: 'free' });
      expect(await deadlinesIn(cli)).toEqual({ k: 'hidden', copy: null });
    });

    test('keeps the deadline that the map has been given since', async () => {
      const cli = await startWithLostField();
      await cli.db.expireAt('k', later);
      cli.cluster.moveClock(soon - wallMs);
      expect(await cli.line('conflicts restore k')).toMatchObject({ code: 0 });
      expect(await cli.db.map('k').get()).toMatchObject({ value: { name: 'Ana', plan: 'free' }, expiresAtMs: later });
    });

    test('brings back no multi-value register that has expired', async () => {
      const cli = await startCli({ wallMs });
      for (let count = 0; count < 17; count++) await cli.db.multi('k').set(`${count}`, { expiresAtMs: soon });
      cli.cluster.moveClock(soon - wallMs);
      expect(await cli.line('conflicts restore k')).toMatchObject(gone);
    });
  });

  test('never makes an existing set expire earlier', async () => {
    const cli = await startCli({ wallMs, nodes: [1, 1] });
    await writeConcurrently(cli, [
      (db) => db.setOf('k').add('lost', { expiresAtMs: soon }),
      (db) => db.set('k', 'won'),
    ]);
    const targets = { earlier: soon - 1, later, permanent: null };
    for (const [key, expiresAtMs] of Object.entries(targets)) await cli.db.setOf(key).add('own', { expiresAtMs });
    for (const key of [...Object.keys(targets), 'missing'])
      expect(await cli.line(`conflicts restore k --as ${key}`)).toMatchObject({ code: 0 });
    expect(await deadlinesIn(cli)).toEqual({ ...targets, k: null, earlier: soon, missing: soon });
  });
});
