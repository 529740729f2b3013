import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Regions } from '../failover/regions.ts';
import { applied, FakeCluster, track } from '../testing/fake-cluster.ts';

const granted = { kind: 'lease', timeout: false, outcome: 'applied', ttlMs: 3_000 } as const;

setFlagsFromString('--allow-natives-syntax');
const haveSameClass = runInNewContext('(a, b) => %HaveSameMap(a, b)') as (a: unknown, b: unknown) => boolean;

it('renewals have the hidden class of other calls, so that holding a lease does not slow a client', async () => {
  const call = vi.spyOn(Regions.prototype, 'call');
  onTestFinished(() => call.mockRestore());
  const cluster = new FakeCluster();
  const db = await cluster.connect();
  cluster.onRequest = ({ request }) => (request.operation.kind === 'set' ? applied : granted);
  track(db.lease(3_000, { key: 'k' }));
  await cluster.host.advance(5_000);
  track(db.set('k', 'v'));
  const lastOf = (kind: string) => call.mock.calls.findLast(([{ operation }]) => operation.kind === kind)![0];
  expect(haveSameClass(lastOf('leaseKeepAlive'), lastOf('set'))).toBe(true);
});
