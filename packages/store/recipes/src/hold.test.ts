import { getEventListeners } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import { election } from './election.ts';
import { lock } from './lock.ts';
import { MemoryDb } from './testing/memory-db.ts';

/** Waits one event-loop iteration, so that all pending promise callbacks run. */
const turn = (): Promise<void> =>
  new Promise((resolve) => {
    setImmediate(resolve);
  });

describe('a lock', () => {
  it('has one holder at a time, with increasing fencing tokens', async () => {
    const { client } = new MemoryDb();
    const tokens: string[] = [];
    let inside = 0;
    const worker = async (): Promise<void> => {
      const held = await lock(client, 'l');
      expect(++inside).toBe(1);
      tokens.push(held.token);
      await turn();
      inside--;
      expect(await held.release()).toBe(true);
    };
    await Promise.all(Array.from({ length: 20 }, worker));
    expect(tokens).toEqual([...tokens].sort());
    expect(new Set(tokens).size).toBe(20);
  });

  it('that is held returns null with wait: false, and leaks no lease', async () => {
    const db = new MemoryDb();
    const held = await lock(db.client, 'l');
    expect(await lock(db.client, 'l', { wait: false })).toBeNull();
    expect(db.leaseIds).toHaveLength(1);
    await held.release();
    expect(await lock(db.client, 'l', { wait: false })).not.toBeNull();
  });

  it('passes to a waiter when the lease of its holder expires, and a late release has no effect', async () => {
    const db = new MemoryDb();
    const first = await lock(db.client, 'l');
    const [lease] = db.leaseIds;
    const waiting = lock(db.client, 'l');
    await turn();
    db.expire(lease as string);
    const second = await waiting;
    expect(second.token > first.token).toBe(true);
    expect(await first.release()).toBe(false);
    expect(await lock(db.client, 'l', { wait: false })).toBeNull();
    expect(await second.release()).toBe(true);
  });

  it('is acquired with a new lease if the lease of the waiter has expired', async () => {
    const db = new MemoryDb();
    const first = await lock(db.client, 'l');
    const waiting = lock(db.client, 'l');
    await turn();
    const [, lease] = db.leaseIds;
    db.expire(lease as string);
    await first.release();
    const second = await waiting;
    expect(await lock(db.client, 'l', { wait: false })).toBeNull();
    expect(await second.release()).toBe(true);
  });

  it('stops waiting when the signal aborts, and revokes the lease of the waiter', async () => {
    const db = new MemoryDb();
    await lock(db.client, 'l');
    const abort = new AbortController();
    const waiting = lock(db.client, 'l', { signal: abort.signal });
    const failure = expect(waiting).rejects.toMatchObject({ code: 'ABORTED' });
    await turn();
    abort.abort();
    await failure;
    expect(db.leaseIds).toHaveLength(1);
  });
});

describe('a lock holder', () => {
  const holding = async (db = new MemoryDb()) => {
    const held = await lock(db.client, 'l');
    await turn();
    return { db, held, lease: db.leaseIds[0] as string };
  };

  it('keeps an uncontested lock, and release() does not abort the lost signal', async () => {
    const { held } = await holding();
    expect([held.held, held.lost.aborted]).toEqual([true, false]);
    expect(await held.release()).toBe(true);
    await turn();
    expect([held.held, held.lost.aborted]).toEqual([false, false]);
  });

  it.each([
    ['the value of another holder', 'other'],
    ['a delete', null],
  ])('loses the lock when %s wins a merge between regions, and release() then changes nothing', async (_, value) => {
    const { db, held } = await holding();
    db.merge('skerry/lock/l', value);
    await turn();
    expect([held.held, held.lost.aborted]).toEqual([false, true]);
    expect(held.lost.reason).toMatchObject({ code: 'LEASE_NOT_FOUND' });
    expect(await held.release()).toBe(false);
    expect(await db.get('skerry/lock/l')).toMatchObject({ value });
  });

  it('detects a lost key at the next renewal if its client cannot open a watch', async () => {
    const db = new MemoryDb();
    db.canWatch = false;
    const { held, lease } = await holding(db);
    db.merge('skerry/lock/l', 'other');
    await turn();
    expect(held.held).toBe(true);
    db.renew(lease);
    await turn();
    expect([held.held, held.lost.aborted]).toEqual([false, true]);
  });

  it('loses the lock with its lease, and release() then stops waiting for an unreachable region', async () => {
    const { db, held, lease } = await holding();
    db.isAway = true;
    const releasing = held.release();
    db.lose(lease);
    expect(await releasing).toBe(false);
    db.isAway = false;
    const next = await holding();
    next.db.lose(next.lease);
    expect([next.held.held, next.held.lost.aborted]).toEqual([false, true]);
  });

  it('has already lost the lock if its lease expired before the response to the swap arrived', async () => {
    class LateDb extends MemoryDb {
      override async swap(...call: Parameters<MemoryDb['swap']>): Promise<object> {
        const swapped = await super.swap(...call);
        this.lose(this.leaseIds[0] as string);
        return swapped;
      }
    }
    const held = await lock(new LateDb().client, 'l');
    expect([held.held, held.lost.aborted]).toEqual([false, true]);
  });

  it('that has lost the lock to another client returns from release() although the region is unreachable', async () => {
    const { db, held } = await holding();
    db.merge('skerry/lock/l', 'other');
    await turn();
    db.isAway = true;
    expect(await held.release()).toBe(false);
  });

  it('can destructure or copy the object that lock() returns', async () => {
    const { held } = await holding();
    const { release, token, lost } = { ...held };
    expect([token, lost]).toEqual([held.token, held.lost]);
    expect(held.remainingMs).toBeGreaterThan(0);
    expect(await release()).toBe(true);
  });

  it('still detects a lost lease if the lease has no renewed() method', async () => {
    class PlainDb extends MemoryDb {
      override async lease(...call: Parameters<MemoryDb['lease']>): Promise<object> {
        return { ...(await super.lease(...call)), renewed: undefined };
      }
    }
    const db = new PlainDb();
    db.canWatch = false;
    const held = await lock(db.client, 'l');
    await turn();
    db.lose(db.leaseIds[0] as string);
    expect(held.lost.aborted).toBe(true);
    expect(await held.release()).toBe(false);
  });

  it('uses at most 256 watches per client, and checks further locks at each renewal', async () => {
    const db = new MemoryDb();
    const holds = await Promise.all(Array.from({ length: 300 }, (_, number) => lock(db.client, `l${number}`)));
    await turn();
    expect(db.watchCount).toBe(256);
    db.merge('skerry/lock/l299', 'other');
    for (const id of db.leaseIds) db.renew(id);
    await turn();
    expect(holds.filter(({ lost }) => lost.aborted)).toEqual([holds[299]]);
    await Promise.all(holds.map((hold) => hold.release()));
    await turn();
    expect(db.watchCount).toBe(0);
    await lock(db.client, 'l');
    await turn();
    expect(db.watchCount).toBe(1);
  });
});

describe('an election', () => {
  it('has one leader at a time, which all candidates observe', async () => {
    const db = new MemoryDb();
    const [a, b] = [election(db.client, 'e', 'a'), election(db.client, 'e', 'b')];
    const seen: (string | null)[] = [];
    const abort = new AbortController();
    const observing = (async () => {
      for await (const leader of b.observe({ signal: abort.signal })) seen.push(leader?.candidate ?? null);
    })().catch(() => {});
    await turn();
    expect(await a.leader()).toBeNull();
    const leading = await a.campaign();
    const waiting = b.campaign();
    await turn();
    expect(await b.leader()).toEqual({ candidate: 'a', token: leading.token });
    await leading.release();
    const next = await waiting;
    await turn();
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
  const { client } = new MemoryDb();
  const { signal } = new AbortController();
  const first = await lock(client, 'l');
  const waiting = lock(client, 'l', { signal });
  await turn();
  await first.release();
  await (await waiting).release();
  expect(combine.mock.calls.filter(([sources]) => [...sources].includes(signal))).toEqual([]);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
  combine.mockRestore();
});
