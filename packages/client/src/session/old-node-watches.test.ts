import type { Answer } from '@skerry/protocol';
import { describe, expect, it, vi } from 'vitest';
import type { FakeCluster } from '../testing/fake-cluster.ts';
import { keyAnswer } from '../testing/fake-cluster.ts';
import { missing, moved, seen } from '../testing/moved-client.ts';
import type { WatchBatch } from '../types.ts';

describe('the initial state of a watch on a 0.2 node', () => {
  const state = (version: string): Answer => ({
    kind: 'watch',
    events: [{ key: 'k', value: new TextEncoder().encode('v'), version }],
    cursor: `region-2:${version}`,
    reset: 'last',
  });
  const asked = (cluster: FakeCluster): string[] => cluster.requests.map(({ request }) => request.operation.kind);

  /** A watch that begins at a node that lacks what the session saw. */
  async function begun(prefix: boolean): Promise<{ cluster: FakeCluster; batches: WatchBatch[] }> {
    const { cluster, db } = await moved([9, 5], { hasFeatures: false });
    cluster.onRequest = () => undefined;
    cluster.requests.length = 0;
    const batches: WatchBatch[] = [];
    void (async () => {
      for await (const batch of db.watch('k', { cursor: '', prefix })) batches.push(batch);
    })();
    await cluster.host.settle();
    return { cluster, batches };
  }

  it.each([false, true])(
    'is requested only after the node has caught up with the session (prefix: %s)',
    async (prefix) => {
      const { cluster, batches } = await begun(prefix);
      expect(batches).toEqual([]);
      expect(cluster.last.request).toMatchObject({
        operation: { kind: 'get' },
        timeoutMs: 1_000,
        after: { positions: missing },
      });
      seen(cluster, 'd', [10, 5]);
      cluster.last.answer(keyAnswer({}));
      await cluster.host.settle();
      expect(asked(cluster)).toEqual(['get', 'watch']);
      expect(cluster.last.request.operation).toMatchObject({ cursor: '' });
      cluster.last.answer(state('2'));
      await cluster.host.settle();
      expect(batches).toMatchObject([{ cursor: 'region-2:2', region: 'region-2' }]);
      expect(batches[0]).not.toHaveProperty('behind');
    },
  );

  it('is marked behind if the wait times out, and is delivered again when the node has caught up', async () => {
    const { cluster, batches } = await begun(false);
    cluster.last.answer(keyAnswer({ behind: true }));
    await cluster.host.settle();
    cluster.last.answer(state('2'));
    await cluster.host.settle();
    expect(batches).toMatchObject([{ cursor: 'region-2:2', behind: true }]);
    expect(cluster.last.request).toMatchObject({ operation: { kind: 'get' }, timeoutMs: 10_000 });
    cluster.last.answer(keyAnswer({ behind: true }));
    await cluster.host.advance(1_100);
    expect(asked(cluster)).toEqual(['get', 'watch', 'get', 'get']);
    seen(cluster, 'd', [10, 5]);
    cluster.last.answer(keyAnswer({}));
    await cluster.host.settle();
    cluster.last.answer(state('3'));
    await cluster.host.settle();
    expect(batches.map(({ cursor, behind }) => [cursor, behind])).toEqual([
      ['region-2:2', true],
      ['region-2:3', undefined],
    ]);
  });

  it('leaks no abort listeners while the client repeatedly waits for the node to catch up', async () => {
    const { cluster } = await begun(false);
    cluster.last.answer(keyAnswer({ behind: true }));
    await cluster.host.settle();
    const [added, removed] = (['addEventListener', 'removeEventListener'] as const).map((name) =>
      vi.spyOn(AbortSignal.prototype, name),
    );
    cluster.last.answer(state('2'));
    for (let time = 0; time < 20; time++) {
      await cluster.host.settle();
      cluster.last.answer(keyAnswer({ behind: true }));
      await cluster.host.advance(1_100);
    }
    // Of these Node warns on standard error once there are eleven.
    const left = (added?.mock.calls.length ?? 0) - (removed?.mock.calls.length ?? 0);
    vi.restoreAllMocks();
    expect(left).toBeLessThan(5);
  });

  it('comes from another region if the region that the watch waits for goes down', async () => {
    const { cluster, batches } = await begun(false);
    cluster.revive('region-1');
    cluster.kill('region-2');
    cluster.onRequest = ({ request }) => (request.operation.kind === 'get' ? keyAnswer({}) : state('4'));
    await cluster.host.advance(1_500);
    expect(batches).toMatchObject([{ cursor: 'region-2:4', region: 'region-1' }]);
  });
});
