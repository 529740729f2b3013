import { utf8Decode, utf8Encode } from '@skerry/base';
import type { WatchBatch } from '@skerry/client';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { bindConfig } from '../binding/config.ts';
import { Scene } from '../testing/scene.ts';
import { plainFeed } from './feed.ts';
import { StoreState } from './store-state.ts';

type Batch = WatchBatch<Uint8Array>;

function events(entries: Readonly<Record<string, readonly [value: string | null, version: string]>>): Batch['events'] {
  return Object.entries(entries).map(([key, [value, version]]) => ({
    key,
    value: value === null ? null : utf8Encode(value),
    version,
  }));
}

function state(region: string, entries: Parameters<typeof events>[0], behind = false): Batch {
  return {
    events: events(entries),
    cursor: 'c',
    region,
    reset: 'last',
    resetBegins: true,
    ...(behind ? { behind: true as const } : {}),
  };
}

function change(region: string, entries: Parameters<typeof events>[0]): Batch {
  return { events: events(entries), cursor: 'c', region };
}

/** What is given out after each batch, and which keys the store shows older. */
async function shown(...batches: readonly Batch[]): Promise<string[]> {
  const store = new StoreState();
  const lines: string[] = [];
  const client = { watch: (() => batches) as never };
  for await (const batch of plainFeed(client, '', { prefix: true, signal: new AbortController().signal })) {
    await store.take(batch);
    const entries = [...store.state.held].map(
      ([key, { raw }]) => `${key}=${raw.kind === 'register' ? utf8Decode(raw.bytes) : raw.kind}`,
    );
    lines.push(`${entries.toSorted().join(' ')} | ${store.state.olderKeys.join(' ')}`);
  }
  return lines;
}

describe('the local copy of the watched keys (StoreState)', () => {
  it('keeps newer values after a failover to a lagging region, whether or not the watch reports `behind`', async () => {
    for (const behind of [true, false])
      expect(
        await shown(
          state('r1', { n: ['3', '5'] }),
          state('r2', { n: ['0', '1'] }, behind),
          state('r2', { n: ['3', '5'] }),
        ),
      ).toEqual(['n=3 | ', 'n=3 | n', 'n=3 | ']);
  });

  it('keeps a key that a lagging region lacks, until the node reports that it has caught up', async () => {
    expect(await shown(state('r1', { n: ['3', '5'] }), state('r2', {}, true), change('r2', {}))).toEqual([
      'n=3 | ',
      'n=3 | n',
      ' | ',
    ]);
  });

  it('applies new writes while the region still lags on other keys', async () => {
    expect(
      await shown(
        state('r1', { m: ['1', '4'], n: ['3', '5'] }),
        state('r2', { m: ['0', '1'], n: ['0', '1'] }, true),
        change('r2', { n: ['7', '6'] }),
        change('r2', { m: [null, '7'] }),
      ),
    ).toEqual(['m=1 n=3 | ', 'm=1 n=3 | m n', 'm=1 n=7 | m', 'n=7 | ']);
  });

  it('follows a merge without a new version in a lagging region, but only for a key that has caught up there', async () => {
    const store = new StoreState();
    const take = async (isState: boolean, totals: Readonly<Record<string, bigint>>): Promise<void> => {
      const counters = Object.entries(totals).map(
        ([key, total]) => ({ key, value: null, version: '5', view: { type: 'counter', total } }) as const,
      );
      await store.take({
        events: counters,
        isState,
        coverage: 'lost',
        isBehind: false,
        region: 'r2',
        cursor: 'c',
      } as never);
    };
    await take(true, { same: 3n, older: 3n });
    await take(true, { same: 3n, older: 1n });
    const { held } = store.state;
    await take(false, { same: 4n, older: 2n });
    expect(store.state.olderKeys).toEqual(['older']);
    expect(store.state.held.get('same')).not.toEqual(held.get('same'));
  });

  it('keeps a key that a lagging region lacks, until a full snapshot arrives without the `behind` flag', async () => {
    expect(await shown(state('r1', { n: ['3', '5'] }), state('r2', {}, true), state('r2', {}))).toEqual([
      'n=3 | ',
      'n=3 | n',
      ' | ',
    ]);
  });
});

describe('a bound configuration', () => {
  it('keeps its value and reports `behind` while the failover region returns older values', async () => {
    const scene = await Scene.start({ hasSouth: true });
    const { cluster } = scene;
    await scene.set('k', '0');
    await cluster.converged();
    cluster.cut('north', 'south');
    await scene.set('k', '3');
    const problems: string[] = [];
    const config = await bindConfig(scene.client, {
      key: 'k',
      schema: z.number(),
      onProblem: ({ kind }) => problems.push(kind),
    });
    expect([config.value, config.problem]).toEqual([3, null]);
    await scene.failOver();
    await cluster.advance(3_000);
    expect([config.value, config.problem?.message]).toEqual([3, expect.stringMatching(/^south returned older values/)]);
    await cluster.restart('north');
    await cluster.converged();
    await cluster.advance(1_000);
    expect([config.value, config.problem, problems]).toEqual([3, null, ['behind']]);
    await config.close();
  });
});
