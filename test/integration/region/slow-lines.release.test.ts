import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { connect, type Client } from '../../../packages/client/src/index.ts';
import { TestRegion } from '../../../packages/server/src/testing/region.ts';
import { until } from '../../../packages/server/src/testing/until.ts';
import { Line, type LineQuality } from '../../lib/line.ts';

const names = ['a', 'b', 'c'];
const large = 'x'.repeat(500_000);
let region: TestRegion;
const lines: Line[] = [];
const clients: Client[] = [];

beforeAll(async () => {
  region = await TestRegion.start(names);
  await region.untilLeader();
});
afterAll(() => region.stop());
afterEach(async () => {
  await Promise.all(clients.splice(0).map((client) => client.close()));
  await Promise.all(lines.splice(0).map((line) => line.close()));
});

/** A client that is far from all nodes of the region, each by a line of its own. */
async function far(quality: LineQuality): Promise<Client> {
  lines.push(...(await Promise.all(names.map((name) => Line.to(region.node(name).server?.clientUrl ?? '', quality)))));
  const client = await connect({ endpoints: lines.map(({ url }) => url), discover: false });
  clients.push(client);
  return client;
}

const connectionsMade = (): number => lines.reduce((sum, { connectionsMade: made }) => sum + made, 0);
const passedBytes = (): number => lines.reduce((sum, { passed }) => sum + passed.there + passed.back, 0);

describe('a client at 5 Mbit/s and 250 ms', () => {
  test('writes and reads values of 500 KB, and sends none of them twice', async () => {
    const db = await far({ mbitPerSecond: 5, roundTripMs: 250 });
    const dialled = connectionsMade();
    expect(await db.set('large', large)).toMatchObject({ valid: true });
    expect((await db.get('large')).value).toBe(large);
    const several = ['l/1', 'l/2', 'l/3'];
    await Promise.all(several.map((key) => db.set(key, large)));
    const got = await Promise.all(several.map((key) => db.get(key)));
    expect(got.every(({ value }) => value === large)).toBe(true);
    expect(connectionsMade()).toBe(dialled);
    expect(passedBytes()).toBeLessThan(8 * large.length * 1.02 + 50_000);
  });

  test('lists and watches large values', async () => {
    const near = await connect({ endpoints: names.map((name) => region.node(name).server?.clientUrl ?? '') });
    clients.push(near);
    await Promise.all(['w/1', 'w/2'].map((key) => near.set(key, large)));
    const db = await far({ mbitPerSecond: 5, roundTripMs: 250 });
    const dialled = connectionsMade();
    const listed: string[] = [];
    for await (const { key, value } of db.entries('w/')) if (value === large) listed.push(key);
    expect(listed).toEqual(['w/1', 'w/2']);
    const watched = db.watch('w/', { prefix: true, cursor: '' });
    const seen = new Set<string>();
    for await (const { events, reset } of watched) {
      for (const { key, value } of events) if (value === large) seen.add(key);
      if (reset === 'last') break;
    }
    expect([...seen]).toHaveLength(2);
    expect(connectionsMade()).toBe(dialled);
  });

  test('fails over from a node that stops sending in the middle of a response', async () => {
    const db = await far({ mbitPerSecond: 5, roundTripMs: 250 });
    await db.set('large', large);
    const got = db.get('large');
    const line = lines[names.indexOf(db.connection?.node ?? '')] as Line;
    const { back } = line.passed;
    await until('a part of the answer', () => line.passed.back >= back + 100_000);
    line.cut();
    expect((await got).value).toBe(large);
  });
});
