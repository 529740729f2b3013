import { randomHex } from '@skerry/base';
import { inCurrentRegion, SkerryError, type Lease } from '@skerry/client';
import { reportLeaseMs, type RolloutAttendance } from '@skerry/delivery-records';
import { sleep, type RolloutStore } from '../records/store.ts';

/**
 * Keeps a leased record that shows that a controller is running the rollout. Its failures never delay the controller,
 * whose own calls run into the same failures and report them.
 */
export class Heartbeat {
  readonly #store: RolloutStore;
  readonly #id: string;
  readonly #stop = new AbortController();
  readonly #running: Promise<void>;
  #lease: Lease | null = null;

  constructor(store: RolloutStore, id: string) {
    this.#store = store;
    this.#id = id;
    this.#running = this.#run();
  }

  /** Revokes the lease, so that an interrupted rollout shows as unattended immediately. If that takes long, the lease expires. */
  async stop(): Promise<void> {
    const { db, waits } = this.#store;
    this.#stop.abort();
    await this.#running;
    const over = new AbortController();
    await Promise.race([this.#lease?.revoke(), sleep(db, waits.heartbeatRevokeMs, over.signal)]).catch(ignoreRefusal);
    over.abort();
  }

  async #run(): Promise<void> {
    const { db, waits } = this.#store;
    const { signal } = this.#stop;
    while (!signal.aborted) {
      if (this.#lease?.held !== true) await this.#begin().catch(ignoreRefusal);
      await sleep(db, waits.heartbeatCheckMs, signal).catch(ignoreRefusal);
    }
  }

  /** A lease stays in its region, so after a failover the controller takes a new one in the region that serves it. */
  async #begin(): Promise<void> {
    const { db, keys, waits } = this.#store;
    const serving = db.connection?.region ?? db.home;
    const client = serving === db.home ? db : (db.inRegion?.(serving) ?? db);
    const attempt = new AbortController();
    const cancel = db.runtime.setTimer(waits.heartbeatWriteMs, () => attempt.abort());
    this.#stop.signal.addEventListener('abort', () => attempt.abort(), { signal: attempt.signal });
    const call = { blocking: true, signal: attempt.signal, regions: 1 };
    try {
      const key = keys.heartbeat(this.#id, randomHex(db.runtime.random, 4));
      this.#lease = await client.lease(reportLeaseMs, { key, signal: attempt.signal });
      await client.set(key, '{}', { ...call, lease: this.#lease.id });
      const value = JSON.stringify({ region: client.home } satisfies RolloutAttendance);
      await db.txn(
        { if: this.#store.notEnded(this.#id), then: [{ set: keys.attendance(this.#id), value }] },
        { ...call, ...inCurrentRegion },
      );
    } catch (error) {
      this.#lease?.stop();
      throw error;
    } finally {
      cancel();
      attempt.abort();
    }
  }
}

function ignoreRefusal(error: unknown): void {
  if (!(error instanceof SkerryError)) throw error;
}
