import type { Client } from '@skerry/client';
import { followPrefix } from '@skerry/config';
import {
  followChanges,
  readChanges,
  resolveKeyVersion,
  type ChangeLine,
  type FollowChangesOptions,
} from '@skerry/delivery';
import { rolloutKeys, ruleLogEntriesMax, ruleLogPrefix } from '@skerry/delivery-records';
import { proxyOf } from '@skerry/testing/internal';
import { expect, it } from 'vitest';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';

const options = { timing: { tickMs: 20 }, isNew: true, history: { enableAtMs: null, purgeEveryMs: null } };
const hourMs = 3_600_000;

/** A consumer that restarts from its saved cursor after every line. */
class Consumer {
  cursor: string | undefined;
  readonly #cluster: ScriptedCluster;
  readonly #db: Client;

  constructor(cluster: ScriptedCluster, db: Client) {
    this.#cluster = cluster;
    this.#db = db;
  }

  /** Returns the lines that follow the cursor. */
  async drain(given: FollowChangesOptions = {}): Promise<ChangeLine[]> {
    const lines: ChangeLine[] = [];
    for (let line; (line = await this.next(given)) !== null;) lines.push(line);
    return lines;
  }

  /** Returns null if no line follows the cursor. */
  async next(given: FollowChangesOptions = {}): Promise<ChangeLine | null> {
    const stop = new AbortController();
    const onCaughtUp = (cursor: string): void => {
      this.cursor = cursor;
      stop.abort();
    };
    const own = { cursor: this.cursor, signal: stop.signal, onCaughtUp, wallClock: () => Number.MAX_SAFE_INTEGER };
    const first = followChanges(this.#db, 'app/', { ...own, ...given }).next();
    const step = await this.#cluster.finish(
      first.catch((error: Error) => (stop.signal.aborted ? null : Promise.reject(error))),
    );
    this.cursor = step?.value?.cursor ?? this.cursor;
    return step?.value ?? null;
  }
}

function writesIn(lines: readonly ChangeLine[]): string[] {
  return lines.flatMap(({ keys, message, gap }) => (gap ? gap.reason : keys.map((key) => `${message} ${key}`))).sort();
}

function eventsIn(lines: readonly ChangeLine[]): string[] {
  return lines.map(({ kind, rollout, gap, message }) => gap?.reason ?? `${kind} ${rollout?.id ?? message}`);
}

function setClocks(cluster: ScriptedCluster, region: number, byMs: number): void {
  for (const { clock } of cluster.system.worlds[region - 1]?.machines.values() ?? []) clock.jump(byMs);
}

function record(db: Client, name: 'summary' | 'promotion' | 'abort', id: string, prefix = 'app/'): Promise<unknown> {
  const fields = {
    author: 'ci',
    message: null,
    timeMs: 1,
    stages: [],
    keyCount: 1,
    reason: 'the check printed hunter2',
  };
  return db.set(rolloutKeys(prefix)[name](id), JSON.stringify({ ...fields, code: 'instance-failed' }));
}

it('resumed after every line, it lists each write once, across a split and a new leader whose clock is behind', async () => {
  const cluster = new ScriptedCluster(1, { ...options, nodeCount: 3, partitionCount: 4 });
  const [db] = await cluster.clients([1]);
  const history: Client['history'] = (key, query = {}) => db.history(key, { ...query, limit: 5 });
  const consumer = new Consumer(cluster, proxyOf(db, { history }));
  const written: string[] = [];
  const write = async (...messages: string[]): Promise<void> => {
    for (const message of messages) {
      const keys = Array.from({ length: 6 }, (__, at) => `app/${(at * 7 + written.length) % 16}`);
      written.push(...keys.map((key) => `${message} ${key}`));
      const then = [...keys, 'other'].map((key) => ({ set: key, value: message }));
      await cluster.finish(db.txn({ then }, { message }));
    }
  };
  await cluster.finish(db.set('app/0', 'before the first cursor'));
  expect(await consumer.drain()).toEqual([]);
  await write('a', 'b');
  const lines = [(await consumer.next()) as ChangeLine];
  await cluster.finish(db.splitPartitions(8));
  await write('d');
  lines.push(...(await consumer.drain()));

  const [world] = cluster.system.worlds;
  const leader = (await cluster.finish(db.status())).partitions[0]?.leader;
  if (world === undefined || leader == null) throw new Error('the region has no leader');
  setClocks(cluster, 1, -hourMs);
  world.crash(world.machine(leader), true);
  await write('e', 'f');
  lines.push(...(await consumer.drain()));
  expect(writesIn(lines)).toEqual(written.sort());
});

it('a node stops its search at the given revisions', async () => {
  const cluster = new ScriptedCluster(1, options);
  const [db] = await cluster.clients([1]);
  for (const key of ['a', 'b', 'c', 'd']) await cluster.finish(db.set(key, 'old'));
  const afterRevisions = (await cluster.finish(db.historyStatus())).partitions.map(({ revision }) => revision);
  await cluster.finish(db.set('a', 'new'));
  const { entries } = await cluster.finish(db.history('', { prefix: true, afterRevisions }));
  expect(entries.map(({ value }) => value)).toEqual(['new']);
});

it('the writes and rollouts of a region that was cut off are listed once, although later ones were listed before', async () => {
  const cluster = new ScriptedCluster(2, options);
  const [near, far] = await cluster.clients([1, 2]);
  const consumer = new Consumer(cluster, near);
  await cluster.finish(record(near, 'summary', 'held'));
  expect(eventsIn(await consumer.drain({ since: 0 }))).toEqual(['rollout-started held']);
  cluster.set(2, 'cut');
  await cluster.finish(far.set('app/far', '1', { message: 'far' }));
  for (const name of ['summary', 'promotion'] as const) await cluster.finish(record(far, name, 'far'));
  setClocks(cluster, 1, hourMs);
  await cluster.finish(record(near, 'summary', 'near', 'app/a/'));
  expect(eventsIn(await consumer.drain())).toEqual(['rollout-started near']);

  cluster.set(2, 'heal');
  await cluster.finish(far.replicated({ regions: 'all' }));
  const late = await consumer.drain();
  expect(eventsIn(late)).toEqual(['rollout-started far', 'rollout-promoted far', 'write far']);
  expect(late[2]?.region).toBe(far.home);

  // The cursor has now passed the start of the held rollout. A purge rewrites an abort.
  await cluster.finish(record(near, 'abort', 'held'));
  const aborted = await consumer.drain();
  expect(eventsIn(aborted)).toEqual(['rollout-aborted held']);
  expect(JSON.stringify(aborted)).not.toContain('hunter2');
  setClocks(cluster, 1, hourMs);
  await cluster.finish(record(near, 'abort', 'held'));
  expect(await consumer.drain()).toEqual([]);

  await expect(new Consumer(cluster, far).next({ cursor: consumer.cursor })).rejects.toThrow(
    `the cursor belongs to ${near.home}, and this is ${far.home}`,
  );
});

it('resumed after every line, it lists each lost write and each change of a rule once', async () => {
  const cluster = new ScriptedCluster(2, { ...options, partitionCount: 2 });
  const [near, far] = await cluster.clients([1, 2]);
  const consumer = new Consumer(cluster, near);
  const rule = { kind: 'protection', name: 'p', keys: ['app/x'] } as const;
  const loseInFar = async (keys: readonly string[]): Promise<void> => {
    cluster.set(2, 'cut');
    for (const [at, db] of [far, near].entries()) {
      await cluster.run(100);
      for (const key of keys) await cluster.finish(db.set(key, `${at}`));
      await cluster.finish(db.setChangeRule({ ...rule, minRolloutMs: 10 * keys.length - at }, { allowWeaker: true }));
    }
    cluster.set(2, 'heal');
    await cluster.finish(far.replicated({ regions: 'all' }));
    await cluster.finish(near.replicated({ regions: 'all' }));
  };
  await loseInFar(['app/before']);
  expect(await consumer.drain()).toEqual([]);
  const keys = ['app/a', 'app/b', 'app/c', 'app/d'];
  await loseInFar([...keys, 'other']);
  const lines = await consumer.drain();
  expect(lines.flatMap(({ lost }) => lost?.key ?? []).sort()).toEqual([...keys, 'protection:p']);
  expect(lines.flatMap(({ rules, lost, region }) => (rules && !lost ? region : []))).toEqual([far.home, near.home]);
});

it('no caller can replace or delete an entry of the rule log, or list it without its filter', async () => {
  const cluster = new ScriptedCluster(1, { ...options, partitionCount: 1 });
  const [db] = await cluster.clients([1]);
  await cluster.finish(db.setChangeRule({ kind: 'protection', name: 'p', keys: ['app/x'] }));
  await cluster.run(200);
  const { entries } = await cluster.finish(db.list(ruleLogPrefix));
  expect(entries).toHaveLength(1);
  const key = entries[0]?.key ?? '';
  const calls: (() => Promise<unknown>)[] = [() => db.get(key), () => db.set(key, '{}'), () => db.delete(key)];
  for (const call of calls) await expect(cluster.finish(call())).rejects.toMatchObject({ code: 'FORBIDDEN' });
  expect((await cluster.finish(db.list(key))).entries).toEqual([]);
});

it('a gap takes the place of the changes of rules that are no longer kept', async () => {
  const cluster = new ScriptedCluster(1, { ...options, partitionCount: 1 });
  const [db] = await cluster.clients([1]);
  const set = (at: number) => db.setChangeRule({ kind: 'protection', name: `p${at}`, keys: ['app/x'] });
  await cluster.finish(Promise.all(Array.from({ length: ruleLogEntriesMax + 2 }, (_, at) => set(at))));
  await cluster.run(200);
  const lines = await cluster.finish(readChanges(db, 'app/', { since: 0 }));
  expect(lines.filter(({ rules }) => rules !== undefined)).toHaveLength(ruleLogEntriesMax);
  expect(lines.flatMap(({ gap }) => gap?.detail ?? [])).toEqual([expect.stringContaining('changes of rules until')]);
});

it('writes with the same author and message are separate lines if time or a promotion lies between them', async () => {
  const cluster = new ScriptedCluster(2, options);
  const [near, far] = await cluster.clients([1, 2]);
  const write = (db: Client, key: string) => cluster.finish(db.set(key, '', { message: 'same' }));
  for (const key of ['app/a', 'app/b']) await write(near, key);
  await cluster.run(1_000);
  for (const name of ['summary', 'promotion'] as const) await cluster.finish(record(near, name, 'r'));
  await write(near, 'app/c');
  // These writes arrive together.
  cluster.set(2, 'cut');
  for (const key of ['app/d', 'app/e']) {
    await write(far, key);
    setClocks(cluster, 1, 30_000);
    setClocks(cluster, 2, 30_000);
  }
  cluster.set(2, 'heal');
  await cluster.finish(far.replicated({ regions: 'all' }));
  const lines = await cluster.finish(readChanges(near, 'app/', { since: 0 }));
  const groups = lines.flatMap(({ kind, keys }) => (kind === 'write' ? keys.join() : []));
  expect(groups.sort()).toEqual(['app/a,app/b', 'app/c', 'app/d', 'app/e']);
});

it('a gap takes the place of the writes that were trimmed, not recorded, or too many', async () => {
  const cluster = new ScriptedCluster(1, { ...options, partitionCount: 1, limits: { historyBytesMax: 4_000 } });
  const [db] = await cluster.clients([1]);
  const consumer = new Consumer(cluster, db);
  const write = async (...messages: string[]): Promise<void> => {
    for (const message of messages) await cluster.finish(db.set('app/a', message.repeat(1_000), { message }));
  };
  await consumer.drain();
  await write(...'abcdef');
  const trimmed = eventsIn(await consumer.drain());
  expect(trimmed).toEqual(['history-trimmed', 'write d', 'write e', 'write f']);
  expect(eventsIn(await cluster.finish(readChanges(db, 'app/', { since: 0 })))).toEqual(trimmed);
  await write(...'ghi');
  expect(eventsIn(await consumer.drain({ entriesMax: 2 }))).toEqual(['too-many', 'write h', 'write i']);

  await cluster.finish(db.setHistory(false));
  await write('j');
  const [stop, lines] = [new AbortController(), [] as ChangeLine[]];
  const following = (async (): Promise<void> => {
    for await (const line of followChanges(db, 'app/', { cursor: consumer.cursor, signal: stop.signal }))
      lines.push(line);
  })();
  await cluster.run(4_000);
  await cluster.finish(db.setHistory(true));
  await write('k');
  await cluster.run(4_000);
  stop.abort();
  await expect(cluster.finish(following)).rejects.toMatchObject({ code: 'ABORTED' });
  expect(eventsIn(lines)).toEqual(['history-off', 'history-trimmed', 'write k']);
});

it('busy keys under another prefix cause no gap', async () => {
  const cluster = new ScriptedCluster(1, { ...options, partitionCount: 1, limits: { historyBytesMax: 8_000 } });
  const [db] = await cluster.clients([1]);
  const consumer = new Consumer(cluster, db);
  await cluster.run(1_000);
  await consumer.drain();
  const { version } = await cluster.finish(db.set('app/a', '1', { message: 'a' }));
  for (let i = 0; i < 20; i++) await cluster.finish(db.set('session/s', `${i}`.padEnd(1_000)));
  expect(eventsIn(await consumer.drain())).toEqual(['write a']);
  expect(eventsIn(await cluster.finish(readChanges(db, 'app/', { since: 0 })))).toEqual(['write a']);
  expect(await cluster.finish(resolveKeyVersion(db, 'app/', { version: version ?? '' }))).toMatchObject({ gap: null });
  for (const prefix of ['', 'session/'])
    expect(eventsIn(await cluster.finish(readChanges(db, prefix, { since: 0 })))[0]).toBe('history-trimmed');
});

it('the requests grow linearly with the targets, and those of an idle follower do not grow', async () => {
  const cluster = new ScriptedCluster(1, options);
  const [db] = await cluster.clients([1]);
  let count = 0;
  const counted = (['get', 'list', 'conflicts', 'history', 'historyStatus', 'regions'] as const).map((name) => [
    name,
    (...words: unknown[]): unknown => (count++, Reflect.apply(db[name], db, words)),
  ]);
  const client = proxyOf(db, Object.fromEntries(counted) as object);
  const costs: { readonly first: number; readonly isIdleCheap: boolean }[] = [];
  for (const [from, to] of [
    [0, 10],
    [10, 20],
    [20, 30],
  ] as const) {
    const prefixes = Array.from({ length: to - from }, (_, at) => `app/${from + at}/`);
    await cluster.finish(
      Promise.all(prefixes.flatMap((prefix) => [db.set(`${prefix}a`, '1'), record(db, 'summary', 'r', prefix)])),
    );
    const [stop, before] = [new AbortController(), count];
    let caughtUp = 0;
    const following = (async (): Promise<number> => {
      const given = { since: 0, signal: stop.signal, onCaughtUp: () => (caughtUp = count) };
      for await (const line of followChanges(client, 'app/', given)) expect(line.gap).toBeNull();
      return 0;
    })();
    while (caughtUp === 0) await cluster.run(10);
    await cluster.run(3_000);
    stop.abort();
    await expect(cluster.finish(following)).rejects.toMatchObject({ code: 'ABORTED' });
    costs.push({ first: caughtUp - before - to, isIdleCheap: count - caughtUp <= 12 });
  }
  expect(costs).toEqual(Array.from({ length: 3 }, () => ({ first: 8, isIdleCheap: true })));
});

it('a prefix that has had more rollouts than it keeps gets a gap', async () => {
  const cluster = new ScriptedCluster(1, options);
  const [db] = await cluster.clients([1]);
  const consumer = new Consumer(cluster, db);
  await consumer.drain();
  await cluster.finish(Promise.all(Array.from({ length: 20 }, (_, at) => record(db, 'summary', `r${at}`))));
  expect((await consumer.next())?.gap?.reason).toBe('rollouts-trimmed');
});

it("an instance's key version leads to the change that it runs, also after a delete and when the history has lost it", async () => {
  const cluster = new ScriptedCluster(1, options);
  const [db] = await cluster.clients([1]);
  const given = { prefix: 'app/', layers: ['default', 'own'], register: false, activate: () => {} };
  const instance = followPrefix(db, given);
  const resolved = async (): Promise<unknown[]> => {
    await cluster.run(500);
    const { change, gap } = await cluster.finish(
      resolveKeyVersion(db, 'app/', { version: instance.status.keyVersion ?? '' }),
    );
    return [change?.message, change?.commit, gap?.gap?.reason];
  };
  await cluster.finish(db.set('app/own/a', '1', { message: '1a2b3c4 first' }));
  await cluster.finish(db.set('app/default/a', '2', { message: 'hidden by a layer' }));
  expect(await resolved()).toEqual(['1a2b3c4 first', '1a2b3c4', undefined]);
  await cluster.finish(db.delete('app/own/a', { message: 'hotfix' }));
  expect(await resolved()).toEqual(['hotfix', null, undefined]);
  await cluster.finish(db.set('app/own/b', '3', { message: 'long ago' }));
  for (const isOn of [false, true]) await cluster.finish(db.setHistory(isOn));
  expect(await resolved()).toEqual(['long ago', null, 'history-trimmed']);
  await cluster.finish(instance.close());
});
