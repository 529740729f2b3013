import { connect, type Client } from '@skerry/client';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { binOf, clientOf, releases, whyNoBuilds } from '../../faults/lib/builds.ts';
import type { RegionNode } from '../../faults/lib/region-node.ts';
import { Region } from '../../faults/lib/region.ts';
import { TwoRegions } from '../region/two-regions.ts';
import { skerry } from '../cli/in-process.ts';

const local = { consistent: false } as const;
const keysOf = (prefix: string): string[] => Array.from({ length: 8 }, (_, at) => `${prefix}${at}`);
const noBuilds = whyNoBuilds(...releases);

// Skipped where the releases cannot be built, as in a shallow clone.
describe.skipIf(noBuilds !== null)(
  'against nodes of this version that forward requests (skipped without the git history)',
  { timeout: 300_000 },
  () => {
    let regions: TwoRegions;
    beforeAll(async () => {
      regions = await TwoRegions.start(true);
    });
    afterAll(() => regions.stop());

    test.each(releases)('a client of %s reads its own writes, and is told when it is behind', async (release) => {
      const open = await clientOf(release);
      const prefix = `${release}/`;
      const keys = keysOf(prefix);
      const west = await regions.client('west', {}, open);
      for (const key of keys) {
        await west.set(key, 'first');
        await west.set(key, 'old', local);
        expect(await west.get(key, local)).toMatchObject({ value: 'old' });
        expect(await west.swap(key, 'other', 'first')).toMatchObject({ outcome: 'refused', value: 'old' });
      }
      await regions.link('cut');
      const east = await regions.client('east', {}, open);
      for (const key of keys) await east.set(key, 'new');
      const db = await regions.client('west', { token: east.token(), timing: { catchUpMs: 100 } }, open);
      for (const key of keys) expect(await db.get(key)).toMatchObject({ value: 'old', behind: true });
      expect(await db.list(prefix, local)).toMatchObject({ behind: true, entries: { length: keys.length } });
      expect(await db.txn({ then: [{ get: keys[0]! }] })).toMatchObject({ results: [{ value: 'old' }] });
      expect(await db.conflicts(prefix)).toHaveProperty('entries');
      const waiting = keys.map((key) => db.get(key, { catchUpMs: 60_000 }));
      await regions.link('heal');
      for (const response of await Promise.all(waiting))
        expect([response.value, response.behind]).toEqual(['new', undefined]);
      const watched = new Map<string, unknown>();
      for await (const { events, reset } of db.watch(prefix, { prefix: true, cursor: '' })) {
        for (const { key, value } of events) watched.set(key, value);
        if (reset === 'last') break;
      }
      expect(Object.fromEntries(watched)).toEqual(Object.fromEntries(keys.map((key) => [key, 'new'])));
    });
  },
);

// Skipped where the releases cannot be built, as in a shallow clone.
describe.skipIf(noBuilds !== null)(
  'against nodes of 0.2 (skipped without the git history), this client',
  { timeout: 60_000 },
  () => {
    let region: Region;
    beforeAll(async () => {
      region = await Region.start({ bin: await binOf('0.2'), settings: { partitions: 2 } });
    }, 300_000);
    afterAll(async () => {
      await region.stop();
      region.remove();
    });

    async function sessionAt(node: RegionNode, token: string): Promise<Client> {
      const db = await connect({ endpoints: [node.clientUrl], discover: false, token, timing: { catchUpMs: 100 } });
      onTestFinished(() => db.close());
      return db;
    }

    test('keeps the order of consistent and quorum-less writes, awaited or not', async () => {
      const db = await region.client();
      // A busy client opens connections to the leaders, whose responses can be ahead of its own node.
      await Promise.all(Array.from({ length: 300 }, (_, at) => db.set(`busy${at}`, 'v')));
      for (const key of keysOf('order')) {
        await db.set(key, 'first');
        expect((await db.list(key, local)).entries).toMatchObject([{ value: 'first' }]);
        const [, swapped] = await Promise.all([db.set(key, 'second', local), db.swap(key, 'third', 'second')]);
        expect(swapped).toMatchObject({ outcome: 'applied' });
        expect(await db.get(key, local)).toMatchObject({ value: 'third' });
      }
    });

    test('gets UPGRADE_FIRST for calls that use regions or history, instead of a weaker call', async () => {
      const endpoint = region.nodes[0]?.clientUrl ?? '';
      const [db, byDefault] = [await region.client(), await region.client(region.nodes, { regions: 'majority' })];
      const refusal = { code: 'UPGRADE_FIRST', definite: true };
      await expect(db.set('refused', 'v', { regions: 2 })).rejects.toMatchObject(refusal);
      await expect(byDefault.set('refused', 'v')).rejects.toMatchObject(refusal);
      await expect(db.replicated()).rejects.toMatchObject(refusal);
      await expect(db.history('refused')).rejects.toMatchObject(refusal);
      for (const line of ['kv set refused v --wait-regions majority', 'region sync']) {
        const { code, err } = await skerry(endpoint, line.split(' '));
        expect([code, err]).toEqual([1, expect.stringContaining('requires version 0.3')]);
      }
      expect((await db.get('refused')).value).toBeNull();
    });

    test('is told that a partitioned node is behind, and gets current results once it has caught up', async () => {
      const [lagging, ...others] = region.nodes as [RegionNode, ...RegionNode[]];
      const writer = await region.client(others, { discover: false });
      await writer.set('key', 'old');
      const early = await sessionAt(lagging, writer.token());
      await early.get('key', { ...local, catchUpMs: 30_000 });
      await lagging.cut(others.map(({ name }) => name));
      await writer.set('key', 'new');
      const session = (): Promise<Client> => sessionAt(lagging, writer.token());
      expect(await (await session()).get('key', local)).toMatchObject({ value: 'old', behind: true });
      expect(await (await session()).list('key', local)).toMatchObject({ entries: [{ value: 'old' }], behind: true });
      expect(await (await session()).conflicts('')).toMatchObject({ behind: true });
      const watch = (await session()).watch('key', { cursor: '' });
      expect((await watch.next()).value).toMatchObject({ events: [{ value: 'old' }], behind: true });
      const waiting = (await session()).get('key', { ...local, catchUpMs: 30_000 });
      await lagging.heal();
      expect(await waiting).toMatchObject({ value: 'new' });
      for await (const batch of watch) {
        if (batch.reset !== 'last') continue;
        expect([batch.events[0]?.value, batch.behind]).toEqual(['new', undefined]);
        break;
      }
    });
  },
);
