import { expect, it } from 'vitest';
import { expiryIn } from './expiry.ts';
import { FakeCluster, keyAnswer, track } from './testing/fake-cluster.ts';

const hour = { expiresInMs: 3_600_000 };

it.for<[object, string]>([
  [{ expiresInMs: 0 }, 'call delete() to remove the key now'],
  [{ expiresInMs: 1_798_901_674_000 }, 'use expiresAtMs or expireAt()'],
  [{ expiresInMs: -1 }, 'must be above 0'],
  [{ expiresInMs: Number.NaN }, 'got NaN'],
  [{ expiresInMs: Infinity }, 'pass null for no deadline'],
  [{ expiresInMs: '60' }, 'expected a number of milliseconds'],
  [{ expiresAtMs: '2030-01-01' }, 'expected milliseconds since the Unix epoch'],
  [{ expiresAtMs: 1_900_000_000 }, 'multiply a time in seconds by 1000'],
  [{ expiresAtMs: 1.9e15 }, 'from 1973 to 9999'],
  [{ expiresInMs: null, expiresAtMs: 1.9e12 }, 'give only one'],
  [{ ...hour, lease: 'l' }, 'both a lease and a deadline'],
])('a write with %o is rejected before it is sent', async ([options, message]) => {
  const db = await new FakeCluster().connect();
  await expect(db.set('k', 'v', options)).rejects.toThrow(message);
  await expect(db.swap('k', 'v', null, options)).rejects.toThrow(message);
  await expect(db.txn({ else: [{ set: 'k', value: 'v', ...options }] })).rejects.toThrow(message);
});

it.for([50, 57, 60, 100])('%i years are a valid duration', (years) => {
  for (const ms of [365, 365.25].map((days) => years * days * 86_400_000))
    expect(expiryIn(ms)).toEqual({ kind: 'in', ms });
});

it('an unknown transaction step is rejected with the valid steps', async () => {
  const db = await new FakeCluster().connect();
  await expect(db.txn({ then: [{ expire: 't', expiresInMs: 5 } as never] })).rejects.toThrow(
    /one of the fields get, delete, set, .*; got { expire, expiresInMs }/,
  );
});

it('expire needs a time, and a bounded counter takes none', async () => {
  const db = await new FakeCluster().connect();
  await expect(db.expire('k', undefined as never)).rejects.toThrow('or null for never, got undefined');
  await expect(db.expireAt('k', new Date('soon'))).rejects.toThrow('got NaN');
  await expect(db.boundedCounter('k').add(1, hour as object)).rejects.toThrow('cannot have a deadline');
});

it.for([
  { timeMs: 4_999, behind: true },
  { timeMs: 5_000, behind: undefined },
])(
  'a local read that misses a value which expires at 5000 has behind: $behind at $timeMs',
  async ({ timeMs, behind }) => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const status = { node: cluster.welcomeOf('a').node, partitions: [], storageFull: false, peers: [], timeMs };
    const reads = [keyAnswer({ value: Uint8Array.of(97), version: '1'.repeat(28), expiresAtMs: 5_000 })];
    cluster.onRequest = ({ request }) =>
      request.operation.kind === 'status' ? { kind: 'status', status } : (reads.shift() ?? keyAnswer({}));
    const second = track(db.get('k', { consistent: false }).then(() => db.get('k', { consistent: false })));
    await cluster.host.settle();
    expect([second.value?.value, second.value?.behind]).toEqual([null, behind]);
  },
);
