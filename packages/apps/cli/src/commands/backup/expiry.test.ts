import { proxyOf } from '@skerry/testing/internal';
import { beforeEach, expect, test } from 'vitest';
import { restored } from '../../testing/backups.ts';
import { startCli, type TestCli } from '../../testing/test-cli.ts';

/** The cluster's clock is years behind that of the command, which must not decide what has expired. */
const wallMs = Date.UTC(2_020);
const [passed, soon, later] = [wallMs - 1, wallMs + 60_000, wallMs + 3_600_000];
const modes = [{ mode: 'merge' }, { mode: 'rewind' }, { isNew: true }] as const;
const cart = { key: 'cart', value: null, view: { type: 'set', elements: ['a', 'b', 'c'] }, version: '1' };
let cli: TestCli;

beforeEach(async () => {
  cli = await startCli({ wallMs });
});

/** One line for each way in which a restore writes a value. */
function linesWith(expiresAtMs: number | undefined): object[] {
  const views = [
    cart.view,
    { type: 'set', elements: [] },
    { type: 'counter', total: '3' },
    { type: 'flag', enabled: true },
    { type: 'multiRegister', values: ['a', 'b'] },
  ];
  const values = [{ value: 'v' }, { value: 'v', flags: '7' }, ...views.map((view) => ({ value: null, view }))];
  return values.map((value, at) => ({ key: `k${at}`, ...value, version: '1', expiresAtMs }));
}

/** Includes the keys of hidden values. */
async function storedKeys(): Promise<string[]> {
  return (await cli.db.list('', { withExpired: true })).entries.map(({ key }) => key);
}

async function deadlines(): Promise<(number | undefined)[]> {
  return (await cli.entries()).map(({ expiresAtMs }) => expiresAtMs);
}

/** Runs `happens` when the import has added the element `a`, and before it adds any other. */
function afterFirstElement(happens: () => void): void {
  let first: Promise<void> | undefined;
  cli.script = (db) => ({
    setOf: (key, form) =>
      proxyOf(db.setOf(key, form), {
        add: async (element, options) => {
          if (first !== undefined) await first;
          const response = db.setOf(key, form).add(element, options);
          first ??= response.then(happens);
          return response;
        },
      }),
  });
}

test.each(modes)('a restore with %o gives every value its saved deadline', async (how) => {
  expect(await restored(linesWith(soon), { cli, ...how })).toMatchObject({ written: 7, expired: 0 });
  expect(await deadlines()).toEqual(Array(7).fill(soon));
});

test.each(modes)('a restore with %o skips and counts the values whose deadline has passed', async (how) => {
  const counts = await restored(linesWith(passed), { cli, ...how });
  expect([await storedKeys(), counts]).toMatchObject([[], { written: 0, expired: 7 }]);
});

test('a rewind restores a deadline, or its absence, if nothing else differs, and a merge changes neither', async () => {
  for (const expiresAtMs of [later, soon, undefined, later]) {
    await restored(linesWith(expiresAtMs), { cli, mode: 'rewind' });
    await restored(linesWith(soon + 1), { cli, mode: 'merge' });
    expect(await deadlines()).toEqual(Array(7).fill(expiresAtMs));
  }
  const line = { key: 'k0', value: 'v', version: await cli.version('k0') };
  expect(await restored([{ ...line, expiresAtMs: later }], { cli, mode: 'rewind' })).toMatchObject({ kept: 1 });
  expect(await restored([{ ...line, expiresAtMs: soon }], { cli, mode: 'rewind' })).toMatchObject({ written: 1 });
});

test('a rewind removes hidden values, and keys whose saved value has expired', async () => {
  await restored(linesWith(soon), { cli });
  await cli.db.set('renewed', 'now');
  cli.cluster.moveClock(soon - wallMs);
  const lines = ['k0', 'renewed'].map((key) => ({ key, value: 'then', version: '1', expiresAtMs: soon }));
  expect(await restored(lines, { cli, mode: 'rewind' })).toMatchObject({ written: 0, expired: 2, deleted: 1 });
  expect(await storedKeys()).toEqual([]);
});

test.each(modes)('a restore with %o replaces a hidden value', async (how) => {
  await cli.db.setOf('cart').add('old', { expiresAtMs: passed });
  await restored([cart], { cli, ...how });
  expect([(await cli.db.setOf('cart').values()).value, await deadlines()]).toEqual([['a', 'b', 'c'], [undefined]]);
});

function importWithoutQuorum(): ReturnType<TestCli['line']> {
  const input = `${JSON.stringify({ key: 'cart', ...cart.view, expiresAtMs: soon })}\n`;
  return cli.line('kv import - --local', { input });
}

test('an import without a quorum that fails in the middle of a value leaves it with its deadline', async () => {
  afterFirstElement(() => {
    throw new Error('interrupted');
  });
  expect(await importWithoutQuorum()).toMatchObject({ code: 1, err: expect.stringContaining('interrupted') });
  await cli.cluster.converged();
  expect(await cli.db.setOf('cart').values()).toMatchObject({ value: ['a'], expiresAtMs: soon });
});

test('nothing remains of a value whose deadline passes in the middle of an import without a quorum', async () => {
  afterFirstElement(() => cli.cluster.moveClock(soon - wallMs));
  expect(await importWithoutQuorum()).toMatchObject({ code: 0, err: 'left out 1: the deadline has passed\n' });
  await cli.cluster.converged();
  expect(await storedKeys()).toEqual([]);
});

test('a rewind writes the whole value if the current one expires after they were compared', async () => {
  await cli.db.setOf('cart').add('a', { expiresAtMs: soon });
  cli.script = (db) => ({
    setOf: (key, form) =>
      proxyOf(db.setOf(key, form), {
        values: (options) =>
          db
            .setOf(key, form)
            .values(options)
            .finally(() => cli.cluster.moveClock(soon - wallMs)),
      }),
  });
  await restored([{ ...cart, expiresAtMs: later }], { cli, mode: 'rewind' });
  expect(await cli.db.setOf('cart').values()).toMatchObject({ value: ['a', 'b', 'c'], expiresAtMs: later });
});
