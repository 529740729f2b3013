/* The manual's advice on deletes in several regions, under the failure that it is meant for. */
import type { Client } from '@skerry/client';
import { describe, expect, test } from 'vitest';
import { majority, start } from './page.ts';

describe('a key that only a disconnected region has (docs/concepts.md)', () => {
  const local = { consistent: false } as const;

  /** Returns the keys that are left after `revoke` has run in us for a plain value and for a map. */
  async function leftAfter(revoke: (db: Client, key: string) => Promise<unknown>): Promise<string[]> {
    const { cluster, eu, us, ap } = await start({ latencyMs: 0 }, 30_000);
    cluster.cut('eu');
    await eu.set('plain', 'ana');
    await eu.map('map').update({ user: 'ana' });
    await cluster.advance(100);
    const revoked = Promise.all(['plain', 'map'].map((key) => revoke(us, key)));
    await cluster.advance(10_000);
    cluster.heal();
    await cluster.finish(revoked);
    await cluster.converged();
    return (await cluster.finish(ap.list(''))).entries.map(({ key }) => key);
  }

  test.for([
    ['is removed by a consistent delete', {}, []],
    ['survives a majority delete', majority, ['map', 'plain']],
    ['is removed by a quorum-less delete, if it is a plain value', local, ['map']],
    ['is removed by a delete that waits for all regions', { regions: 'all' }, []],
  ] as const)('%s', async ([, options, left]) => {
    expect(await leftAfter((db, key) => db.delete(key, options))).toEqual(left);
  });
});

test('a majority delete removes a key that was written with a majority, and has not arrived', async () => {
  const { cluster, eu, us, ap } = await start({ latencyMs: 0 }, 30_000);
  cluster.cut('us');
  await cluster.finish(eu.set('session/7', 'ana', majority));
  const deleted = us.delete('session/7', majority);
  await cluster.advance(1_000);
  cluster.cut('eu');
  cluster.heal('us', 'ap');
  expect(await cluster.finish(deleted)).toMatchObject({ valid: true });
  cluster.heal();
  await cluster.converged();
  expect((await ap.get('session/7')).value).toBeNull();
});
