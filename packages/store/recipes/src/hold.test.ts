import { getEventListeners } from 'node:events';
import { SkerryError, type Client, type Lease } from '@skerry/client';
import { proxyOf, startVirtualCluster, type VirtualCluster } from '@skerry/testing/internal';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { election } from './election.ts';
import { ttlMsDefault, type Hold } from './hold.ts';
import { lock } from './lock.ts';

const key = 'skerry/lock/l';
const ttlMs = ttlMsDefault;
/** Each lease is renewed once within this time. */
const renewalMs = Math.ceil(ttlMs / 3);

let cluster: VirtualCluster;
let db: Client;

beforeEach(async () => {
  // The ticks of idle nodes would take most of the CPU time while a lease expires.
  const timing = { tickMs: 100, heartbeatTicks: 1, electionTicksMin: 4, electionTicksMax: 8 };
  cluster = await startVirtualCluster({ regions: { north: 1, south: 1 }, timing });
  db = await cluster.connect('north', { scope: 'region' });
  return () => cluster.close();
});

/** Lets the pending calls and watch events arrive. */
const settle = (): Promise<void> => cluster.advance(1);

/** Writes or deletes a key in the other region, late enough to win the merge. */
async function overwrite(target: string, value: string | null): Promise<void> {
  const south = await cluster.connect('south');
  await cluster.converged();
  await (value === null ? south.delete(target) : south.set(target, value));
  await cluster.converged();
}

/** Returns a client that appends the leases that it obtains to `leases`. */
function recordingLeases(leases: Lease[]): Client {
  return proxyOf(db, {
    lease: async (...args) => {
      const lease = await db.lease(...args);
      leases.push(lease);
      return lease;
    },
  });
}

/** Checks whether the region knows each lease, by attaching a write to it. */
async function existenceOf(leases: readonly Lease[]): Promise<string[]> {
  const { value } = await db.get(key);
  const attach = ({ id }: Lease): Promise<unknown> => db.swap(key, value, value, { lease: id });
  return Promise.all(
    leases.map((lease) =>
      attach(lease).then(
        () => 'exists',
        (error: SkerryError) => error.code,
      ),
    ),
  );
}

function withoutWatches(): Client {
  return proxyOf(db, {
    watch: () => {
      throw new SkerryError({ code: 'OVERLOADED' });
    },
  });
}

describe('a lock', () => {
  it('has one holder at a time, with increasing fencing tokens', async () => {
    const tokens: string[] = [];
    let inside = 0;
    const worker = async (): Promise<void> => {
      const held = await lock(db, 'l');
      expect(++inside).toBe(1);
      tokens.push(held.token);
      await new Promise<void>((resolve) => void db.runtime.setTimer(5, resolve));
      inside--;
      expect(await held.release()).toBe(true);
    };
    await cluster.finish(Promise.all(Array.from({ length: 20 }, worker)));
    expect(tokens).toEqual([...tokens].sort());
    expect(new Set(tokens).size).toBe(20);
  });

  it('that is held returns null with wait: false, and leaks no lease', async () => {
    const leases: Lease[] = [];
    const held = await lock(recordingLeases(leases), 'l');
    expect(await lock(recordingLeases(leases), 'l', { wait: false })).toBeNull();
    expect(await existenceOf(leases)).toEqual(['exists', 'LEASE_NOT_FOUND']);
    await held.release();
    expect(await lock(db, 'l', { wait: false })).not.toBeNull();
  });

  it('passes to a waiter when the lease of its holder expires, and a late release has no effect', async () => {
    const leases: Lease[] = [];
    const first = await lock(recordingLeases(leases), 'l');
    const waiting = lock(db, 'l');
    await settle();
    leases[0]?.stop();
    const second = await cluster.finish(waiting);
    expect(second.token > first.token).toBe(true);
    expect(await first.release()).toBe(false);
    expect(await lock(db, 'l', { wait: false })).toBeNull();
    expect(await second.release()).toBe(true);
  });

  it('is acquired with a new lease if the lease of the waiter has expired', async () => {
    const first = await lock(db, 'l');
    const leases: Lease[] = [];
    const waiting = lock(recordingLeases(leases), 'l');
    await settle();
    for (const lease of leases) {
      lease.stop();
      // The waiter learns of the expiry only from its next swap.
      vi.spyOn(lease, 'held', 'get').mockReturnValue(true);
    }
    await cluster.advance(2 * ttlMs);
    await first.release();
    const second = await waiting;
    expect(await existenceOf(leases)).toEqual(['LEASE_NOT_FOUND', 'exists']);
    expect(await lock(db, 'l', { wait: false })).toBeNull();
    expect(await second.release()).toBe(true);
  });

  it('stops waiting when the signal aborts, and revokes the lease of the waiter', async () => {
    const leases: Lease[] = [];
    await lock(recordingLeases(leases), 'l');
    const abort = new AbortController();
    const waiting = lock(recordingLeases(leases), 'l', { signal: abort.signal });
    const failure = expect(waiting).rejects.toMatchObject({ code: 'ABORTED' });
    await settle();
    abort.abort();
    await failure;
    expect(await existenceOf(leases)).toEqual(['exists', 'LEASE_NOT_FOUND']);
  });
});

describe('a lock holder', () => {
  async function holding(client = db): Promise<Hold> {
    const held = await lock(client, 'l');
    await settle();
    return held;
  }

  it('keeps an uncontested lock, and release() does not abort the lost signal', async () => {
    const held = await holding();
    expect([held.held, held.lost.aborted]).toEqual([true, false]);
    expect(await held.release()).toBe(true);
    await settle();
    expect([held.held, held.lost.aborted]).toEqual([false, false]);
  });

  it.each([
    ['the value of another holder', 'other'],
    ['a delete', null],
  ])('loses the lock when %s wins a merge between regions, and release() then changes nothing', async (_, value) => {
    const held = await holding();
    await overwrite(key, value);
    expect([held.held, held.lost.aborted]).toEqual([false, true]);
    expect(held.lost.reason).toMatchObject({ code: 'LEASE_NOT_FOUND' });
    expect(await held.release()).toBe(false);
    expect(await db.get(key)).toMatchObject({ value });
  });

  it('detects a lost key at the next renewal if its client cannot open a watch', async () => {
    const held = await holding(withoutWatches());
    await overwrite(key, 'other');
    expect(held.held).toBe(true);
    await cluster.advance(renewalMs);
    expect([held.held, held.lost.aborted]).toEqual([false, true]);
  });

  it('loses the lock with its lease, and release() then stops waiting for an unreachable region', async () => {
    const [held, other] = [await holding(), await lock(db, 'other')];
    cluster.stop('north');
    const released = vi.fn<(wasHeld: boolean) => void>();
    void held.release().then(released);
    await cluster.advance(ttlMs - 100);
    expect([released.mock.calls, other.held]).toEqual([[], true]);
    await cluster.advance(200);
    expect(released.mock.calls).toEqual([[false]]);
    expect([other.held, other.lost.aborted]).toEqual([false, true]);
  });

  it('has already lost the lock if its lease expired before the response to the swap arrived', async () => {
    const late = proxyOf(db, {
      swap: async (...args) => {
        const swapped = await db.swap(...args);
        cluster.disconnect(db);
        await cluster.advance(ttlMs + 1);
        return swapped;
      },
    });
    const held = await lock(late, 'l');
    expect([held.held, held.lost.aborted]).toEqual([false, true]);
  });

  it('that has lost the lock to another client returns from release() although the region is unreachable', async () => {
    const held = await holding();
    await overwrite(key, 'other');
    cluster.stop('north');
    const stoppedMs = cluster.nowMs;
    expect(await cluster.finish(held.release())).toBe(false);
    expect(cluster.nowMs - stoppedMs).toBeLessThanOrEqual(ttlMs);
  });

  it('can destructure or copy the object that lock() returns', async () => {
    const held = await holding();
    const { release, token, lost } = { ...held };
    expect([token, lost]).toEqual([held.token, held.lost]);
    expect(held.remainingMs).toBeGreaterThan(0);
    expect(await release()).toBe(true);
  });

  it('still detects a lost lease if the lease has no renewed() method', async () => {
    const plain = proxyOf(withoutWatches(), {
      lease: async (...args) => Object.defineProperty(await db.lease(...args), 'renewed', { value: undefined }),
    });
    const held = await holding(plain);
    cluster.disconnect(db);
    await cluster.advance(ttlMs);
    expect(held.lost.aborted).toBe(true);
    expect(await cluster.finish(held.release())).toBe(false);
  });

  it('uses at most 256 watches per client, and checks further locks at each renewal', async () => {
    const watched = new Set<string>();
    const client = proxyOf(db, {
      async *watch(target, options) {
        watched.add(target);
        try {
          yield* db.watch(target, options);
        } finally {
          watched.delete(target);
        }
      },
    });
    const holds = await Promise.all(Array.from({ length: 299 }, (_, number) => lock(client, `l${number}`)));
    holds.push(await holding(client));
    expect([watched.size, watched.has(key)]).toEqual([256, false]);
    await overwrite(key, 'other');
    await cluster.advance(renewalMs);
    expect(holds.filter(({ lost }) => lost.aborted)).toEqual([holds[299]]);
    await Promise.all(holds.map((hold) => hold.release()));
    await settle();
    expect(watched.size).toBe(0);
    await lock(client, 'l0');
    await settle();
    expect(watched.size).toBe(1);
  });
});

describe('an election', () => {
  it('has one leader at a time, which all candidates observe', async () => {
    const [a, b] = [election(db, 'e', 'a'), election(db, 'e', 'b')];
    const seen: (string | null)[] = [];
    const abort = new AbortController();
    const observing = (async () => {
      for await (const leader of b.observe({ signal: abort.signal })) seen.push(leader?.candidate ?? null);
    })().catch(() => {});
    await settle();
    expect(await a.leader()).toBeNull();
    const leading = await a.campaign();
    const waiting = b.campaign();
    await settle();
    expect(await b.leader()).toEqual({ candidate: 'a', token: leading.token });
    await leading.release();
    const next = await waiting;
    await settle();
    expect(await a.leader()).toEqual({ candidate: 'b', token: next.token });
    expect(next.token > leading.token).toBe(true);
    expect(seen[0]).toBeNull();
    expect(seen.filter((each) => each !== null)).toEqual(['a', 'b']);
    abort.abort();
    await observing;
  });
});

it('waiting for a lock leaks no listener on a long-lived abort signal', async () => {
  // Node.js 20 keeps a record in each source of `AbortSignal.any` for as long as that source lives.
  const combine = vi.spyOn(AbortSignal, 'any');
  const { signal } = new AbortController();
  const first = await lock(db, 'l');
  const waiting = lock(db, 'l', { signal });
  await settle();
  await first.release();
  await (await waiting).release();
  expect(combine.mock.calls.filter(([sources]) => [...sources].includes(signal))).toEqual([]);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
  combine.mockRestore();
});

it("a lock and an election refuse regions: 'global', which would leave them regional", async () => {
  const options = { regions: 'global' } as never;
  await expect(lock(db, 'l', options)).rejects.toThrow("use scope: 'global'");
  expect(() => election(db, 'e', 'me', options)).toThrow("use scope: 'global'");
});
