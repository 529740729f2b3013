import { SkerryError, type Client, type ConnectOptions } from '@skerry/client';
import { bindConfig } from '@skerry/config';
import { apply, findApplied, plan, rolloutPrefixes } from '@skerry/delivery';
import { election, getLastLog, lock } from '@skerry/recipes';
import { startVirtualCluster, type VirtualCluster, type VirtualClusterOptions } from '@skerry/testing/internal';
import { describe, expect, onTestFinished, test } from 'vitest';

const timeoutMs = 2_000;
const majority = { regions: 'majority' } as const;
const threeRegions = { eu: 1, us: 1, ap: 1 };

async function start(options: VirtualClusterOptions, client: Pick<ConnectOptions, 'timeoutMs'> = { timeoutMs }) {
  const cluster = await startVirtualCluster(options);
  onTestFinished(() => cluster.close());
  const warnings: string[] = [];
  const db = await cluster.connect('eu', { onWarning: (warning) => warnings.push(warning), ...client });
  return { cluster, db, warnings };
}

/** Leaves the client with a node that responds, and knows that it has no leader. */
async function startWithoutQuorum(client?: Pick<ConnectOptions, 'timeoutMs'>) {
  const parts = await start({ regions: { eu: 3 } }, client);
  await parts.db.set('k', 'v');
  for (const node of parts.cluster.nodes('eu')) if (node !== parts.db.connection!.node) parts.cluster.stop(node);
  await parts.cluster.advance(3_000);
  return parts;
}

/** Resolves to the call's error, and to the virtual time that the call took. */
async function failureOf(cluster: VirtualCluster, call: Promise<unknown>) {
  const startMs = cluster.nowMs;
  let tookMs = 0;
  const error = await cluster.finish(
    call.then(
      (response) => expect.fail(`the call returned ${JSON.stringify(response)}`),
      (thrown: SkerryError) => ((tookMs = cluster.nowMs - startMs), thrown),
    ),
  );
  expect(error).toBeInstanceOf(SkerryError);
  return { error, tookMs };
}

type Calls = Record<string, (db: Client) => Promise<unknown>>;

const reads: Calls = {
  get: (db) => db.get('k'),
  'get at a revision': (db) => db.get('k', { revision: 1 }),
  list: (db) => db.list(''),
  entries: (db) => db.entries('').next(),
  'map.get': (db) => db.map('m').get(),
  'setOf.has': (db) => db.setOf('s').has('a'),
  'multi.get': (db) => db.multi('u').get(),
  'document.get': (db) => db.document('d').get(),
  history: (db) => db.history('k'),
  diff: (db) => db.diff('k', { revision: 1 }),
  changeRules: (db) => db.changeRules(),
  replicated: (db) => db.replicated(),
  'inRegion.get': (db) => db.inRegion('eu').get('k'),
};

const writes: Calls = {
  set: (db) => db.set('k', 'w'),
  swap: (db) => db.swap('k', 'w', 'v'),
  delete: (db) => db.delete('k'),
  expire: (db) => db.expire('k', 1_000),
  txn: (db) => db.txn({ then: [{ delete: 'k' }] }),
  'txn.commit': (db) => db.txn().then({ delete: 'k' }).commit(),
  'counter.add': (db) => db.counter('c').add(),
  'map.update': (db) => db.map('m').update({ a: 1 }),
  'document.save': (db) => db.document('d').save({ a: 1 }),
  'document.compact': (db) => db.document('d').compact(),
  restore: (db) => db.restore('c', [{ type: 'counter', action: 'add', amount: 1 }]),
  deletePrefix: (db) => db.deletePrefix('k'),
  rollback: (db) => db.rollback('k'),
  purge: (db) => db.purge('k'),
};

describe('a client with timeoutMs', () => {
  test.for([
    ['read', reads, null],
    ['write', writes, 'notApplied'],
  ] as const)('throws a definite TIMEOUT for every %s without a quorum', async ([, calls, outcome]) => {
    const { cluster, db, warnings } = await startWithoutQuorum();
    for (const [name, call] of Object.entries(calls)) {
      const { error, tookMs } = await failureOf(cluster, call(db));
      expect(error, name).toMatchObject({ code: 'TIMEOUT', definite: true, outcome, ticket: null });
      expect(tookMs, name).toBeGreaterThanOrEqual(timeoutMs);
      expect(tookMs, name).toBeLessThan(timeoutMs + 100);
    }
    expect(warnings).toEqual([]);
  });

  test('lets a call override the time, and keeps the meaning of blocking', async () => {
    const { cluster, db } = await startWithoutQuorum();
    expect((await failureOf(cluster, db.get('k', { timeoutMs: 7_000 }))).tookMs).toBeCloseTo(7_000, -2);
    const startMs = cluster.nowMs;
    expect(await cluster.finish(db.get('k', { blocking: false }))).toMatchObject({ timeout: true, value: null });
    expect(cluster.nowMs - startMs).toBeCloseTo(1_000, -2);
    const waiting = [db.get('k', { blocking: true }), db.get('k', { timeoutMs: Infinity })];
    await cluster.advance(5 * timeoutMs);
    await cluster.restart('eu');
    expect(await cluster.finish(Promise.all(waiting))).toMatchObject([{ value: 'v' }, { value: 'v' }]);
  });

  test('returns missing keys and refusals', async () => {
    const { db } = await start({ regions: { eu: 1 } });
    expect(await db.get('k')).toMatchObject({ valid: true, value: null });
    expect(await db.swap('k', 'w', 'v')).toMatchObject({ valid: false, outcome: 'refused' });
  });

  test('reports a write that other regions have not confirmed as applied', async () => {
    const { cluster, db } = await start({ regions: threeRegions });
    await db.set('gone/1', 'v');
    cluster.cut('eu');
    const applied = { code: 'TIMEOUT', outcome: 'applied', definite: false, ticket: null, replicatedTo: ['eu'] };
    expect((await failureOf(cluster, db.set('k', 'v', majority))).error).toMatchObject(applied);
    expect((await db.get('k')).value).toBe('v');
    expect((await failureOf(cluster, db.swap('k', 'w', 'v', majority))).error.outcome).toBe('notApplied');
    const { error } = await failureOf(cluster, db.deletePrefix('gone/', majority));
    expect(error).toMatchObject({
      definite: false,
      detail: expect.stringContaining('; 1 keys were deleted before the error'),
    });
    const { receipt } = await db.set('pending', 'v', { consistent: false });
    expect((await failureOf(cluster, db.receipt(receipt!).wait(majority))).error.replicatedTo).toEqual(['eu']);
  });

  test('gives an undecided write a ticket, which resolve keeps when it times out too', async () => {
    const { cluster, db } = await start({ regions: { eu: 1 } });
    const reconnect = cluster.disconnect(db);
    const { error } = await failureOf(cluster, db.counter('c').add());
    expect(error).toMatchObject({ outcome: 'undecided', definite: false, ticket: expect.any(String) });
    const { ticket } = error;
    expect((await failureOf(cluster, db.resolve(ticket!))).error).toMatchObject({ outcome: 'undecided', ticket });
    reconnect();
    const { outcome } = await cluster.finish(db.resolve(ticket!));
    expect([outcome, (await db.counter('c').get()).value]).toBeOneOf([
      ['applied', 1n],
      ['notApplied', null],
    ]);
  });

  test('fails over, although each call ends before the region counts as lost', async () => {
    const { cluster, db } = await start({ regions: threeRegions }, { timeoutMs: 200 });
    const [eu] = cluster.regions;
    for (const machine of eu!.machines.values()) eu!.crash(machine, false);
    const startMs = cluster.nowMs;
    while ((await cluster.finish(db.get('k').catch(() => null))) === null)
      expect(cluster.nowMs - startMs).toBeLessThan(5_000);
    expect(db.connection?.region).not.toBe('eu');
  });

  test('gives each request of a bulk call the full time, unless the call has its own timeoutMs', async () => {
    const { cluster, db } = await start({ regions: { eu: 1, us: 1 }, latencyMs: 100, limits: { listLimitMax: 2 } });
    const keys = Array.from({ length: 30 }, (_, at) => `k/${at}`);
    await db.txn({ then: keys.map((set) => ({ set, value: 'old' })) });
    const far = db.inRegion('us');
    await cluster.converged();
    await cluster.advance(1_000);
    const time = cluster.wallMs;
    await cluster.advance(1_000);
    await db.txn({ then: keys.map((set) => ({ set, value: 'new' })) });
    await cluster.converged();
    const listed = async () => {
      let count = 0;
      for await (const _ of far.entries('k/')) count++;
      return count;
    };
    const startMs = cluster.nowMs;
    expect(await cluster.finish(listed())).toBe(keys.length);
    expect(cluster.nowMs - startMs).toBeGreaterThan(timeoutMs);
    for (const call of [
      (own: object) => far.diff('k/', { prefix: true, time, ...own }),
      (own: object) => far.rollback('k/', { prefix: true, time, ...own }),
      (own: object) => far.deletePrefix('k/', own),
    ]) {
      const { error, tookMs } = await failureOf(cluster, call({ timeoutMs }));
      expect(error.code).toBe('TIMEOUT');
      expect(tookMs).toBeLessThanOrEqual(timeoutMs + 200);
      await cluster.finish<unknown>(call({}));
    }
  });

  test('counts the wait behind another change of a document, and then drops the change', async () => {
    const { cluster, db } = await start({ regions: { eu: 1 } });
    const document = db.document<{ by: string }>('d');
    await document.save({ by: 'nobody' });
    cluster.stop('eu');
    const first = document.save({ by: 'first' }, { blocking: true });
    const { error, tookMs } = await failureOf(cluster, document.save({ by: 'second' }));
    expect([error.outcome, tookMs]).toEqual(['notApplied', timeoutMs]);
    await cluster.restart('eu');
    await cluster.finish(first);
    await cluster.advance(100);
    expect((await document.get()).value).toEqual({ by: 'first' });
  });

  test('does not limit the waits of watches, leases, recipes and delivery', async () => {
    const { cluster, db, warnings } = await start({ regions: threeRegions, latencyMs: 400 }, { timeoutMs: 1 });
    // Every call of this client takes longer than its timeout.
    db.setHome('us');
    await cluster.advance(15_000);
    expect((await failureOf(cluster, db.get('k'))).error.code).toBe('TIMEOUT');
    const work = async () => {
      await db.watch('k', { cursor: '' }).next();
      await (await db.lease(10_000, { key: 'k' })).revoke();
      for (const scope of ['region', 'global'] as const) {
        expect(await (await lock(db, 'report', { scope })).release()).toBe(true);
        const scheduler = election(db, 'scheduler', 'me', { scope });
        const hold = await scheduler.campaign();
        expect((await scheduler.leader())?.candidate).toBe('me');
        await hold.release();
      }
      expect(await getLastLog(db, 'web', 'a\n')).toBe('a\n');
      await apply(db, await plan(db, new Map([['mode', new TextEncoder().encode('fast')]]), { prefix: 'app/' }), {});
      expect(await findApplied(db, 'app/mode')).not.toBeNull();

      const problems: unknown[] = [];
      const schema = {
        '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) },
      } as const;
      const rollout = { prefix: 'app/', instance: 'web-1', health: () => true };
      const onProblem = (problem: unknown) => problems.push(problem);
      const config = await bindConfig(db, {
        prefix: 'app/',
        schema,
        format: 'text',
        startTimeoutMs: 30_000,
        rollout,
        onProblem,
      });
      await cluster.advance(10_000);
      expect(await rolloutPrefixes(db)).toEqual(['app/']);
      await config.close();
      expect(problems).toEqual([]);
    };
    await cluster.finish(work());
    expect(warnings).toEqual([]);
  });

  test.for([0, -1, Number.NaN, '2s'])('cannot be connected with the timeout %j', async (given) => {
    await expect(start({ regions: { eu: 1 } }, { timeoutMs: given as number })).rejects.toThrow(/^timeoutMs: expected/);
  });
});

describe('a client with default options (I39)', () => {
  test('throws after 30 seconds, and names the key and what the call waited for', async () => {
    const { cluster, db } = await startWithoutQuorum({});
    const calls = [db.set('a', 'v'), db.get('b'), db.document('d').save({}), db.deletePrefix('p/')];
    const failures = await Promise.all(calls.map((call) => failureOf(cluster, call)));
    expect(failures.map(({ error }) => error.details.key)).toEqual(['a', 'b', 'd', 'p/']);
    for (const { error, tookMs } of failures) {
      expect(error.message).toMatch(/of "[a-z/]+" .*; it waited for a quorum of eu/);
      expect(tookMs).toBeCloseTo(30_000, -3);
    }
  });

  test("uses a call's own timeoutMs, which excludes blocking: true", async () => {
    const { cluster, db } = await startWithoutQuorum({});
    expect((await failureOf(cluster, db.set('k', 'w', { timeoutMs: 500 }))).tookMs).toBeCloseTo(500, -2);
    for (const [name, call] of Object.entries({
      get: () => db.get('k', { blocking: true, timeoutMs: 5 }),
      deletePrefix: () => db.deletePrefix('k', { blocking: true, timeoutMs: 5 }),
      save: () => db.document('d').save({}, { blocking: true, timeoutMs: 5 }),
    }))
      await expect(call(), name).rejects.toThrow(TypeError);
  });

  test.for([{}, { blocking: true }])('throws for a write that is lost with its region, with %j', async (options) => {
    const { cluster, db } = await start({ regions: threeRegions }, {});
    const write = db.set('k', 'v', options);
    const [eu] = cluster.regions;
    for (const machine of eu!.machines.values()) eu!.crash(machine, false);
    const { error } = await failureOf(cluster, write);
    expect(error).toMatchObject({ outcome: 'undecided', definite: false, ticket: expect.any(String) });
  });
});
