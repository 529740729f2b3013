import type { RegionId } from '@skerry/base';
import { leasesPerRequestMax, partitionOf, type Answer, type ControlOperation, type Operation } from '@skerry/protocol';
import { expect } from '../answers.ts';
import type { CallResult } from '../dispatch/call-entry.ts';
import { SkerryError } from '../errors.ts';
import type { RenewalOptions } from './call-runner.ts';

/** The maximum number of renewal batches in flight per group. Leases that become due meanwhile join the next batch. */
const askingMax = 2;
/**
 * A region delays renewals so that they share a log entry, and a busy one takes longer still. The client therefore doubts
 * its node only once this share of the lease's remaining time has passed, or `unhurriedMsMax`. Otherwise a whole fleet would
 * ping and dial whenever the region is slow.
 */
const unhurriedShare = 1 / 4;
const unhurriedMsMax = 3_000;

/** A lease that is to be renewed now. */
interface Due {
  readonly lease: string;
  readonly key: string;
  readonly unhurriedMs: number;
  /** Aborts when the renewal is no longer useful, because the lease has expired or was stopped. */
  readonly signal: AbortSignal;
  readonly resolve: (renewed: boolean) => void;
  readonly reject: (error: unknown) => void;
}

/** The pending renewals for one partition of one region. */
interface Group {
  readonly region: RegionId | null;
  due: Due[];
  asking: number;
}

interface RenewalsHost {
  readonly partitionCount: () => number;
  readonly endOfTurn: (run: () => void) => void;
  readonly ask: (operation: Operation | ControlOperation, options: RenewalOptions) => Promise<CallResult>;
}

/** Renews the leases of a client, and batches the renewals that are due at the same time into one request. */
export class Renewals {
  readonly #host: RenewalsHost;
  readonly #groups: Map<string, Group> = new Map();

  constructor(host: RenewalsHost) {
    this.#host = host;
  }

  /**
   * Resolves with true if the lease was renewed, or with false if the outcome is unknown and the caller should retry.
   * Rejects with `LEASE_NOT_FOUND` if the lease has expired or was revoked.
   */
  renew(
    { lease, key, region, remainingMs }: { lease: string; key: string; region: RegionId | null; remainingMs: number },
    signal: AbortSignal,
  ): Promise<boolean> {
    const name = `${region} ${partitionOf(key, this.#host.partitionCount())}`;
    let group = this.#groups.get(name);
    if (group === undefined) this.#groups.set(name, (group = { region, due: [], asking: 0 }));
    const { due } = group;
    const renewed = new Promise<boolean>((resolve, reject) => {
      due.push({
        lease,
        key,
        unhurriedMs: Math.min(unhurriedShare * remainingMs, unhurriedMsMax),
        signal,
        resolve,
        reject,
      });
      // Resolve on abort without waiting for the batch, because its other leases may have more time left.
      signal.addEventListener('abort', () => resolve(false), { once: true });
    });
    // The leases on the grid become due together. If earlier ones are waiting, a request will follow for them anyway.
    if (due.length === 1) this.#host.endOfTurn(this.#askIfRoom.bind(this, group));
    return renewed;
  }

  #askIfRoom(group: Group): void {
    while (group.due.length > 0 && group.asking < askingMax) void this.#askInTurn(group);
  }

  async #askInTurn(group: Group): Promise<void> {
    group.asking++;
    while (group.due.length > 0) {
      const due = group.due.filter(({ signal }) => !signal.aborted);
      const batch = due.slice(0, leasesPerRequestMax);
      group.due = due.slice(leasesPerRequestMax);
      if (batch.length > 1) await this.#askTogether(batch, group.region);
      else await Promise.all(batch.map((one) => this.#askAlone(one, group.region)));
    }
    group.asking--;
  }

  async #askAlone({ lease, key, unhurriedMs, signal, resolve, reject }: Due, region: RegionId | null): Promise<void> {
    try {
      const { settlement } = await this.#host.ask(
        { kind: 'leaseKeepAlive', lease, key },
        { signal, region, unhurriedMs },
      );
      resolve(settlement.kind === 'answer' && expect(settlement.answer, 'lease').outcome === 'applied');
    } catch (error) {
      reject(error);
    }
  }

  async #askTogether(batch: readonly Due[], region: RegionId | null): Promise<void> {
    const [{ key }] = batch as [Due];
    let answer: Extract<Answer, { kind: 'renewed' }> | null = null;
    try {
      const leases = batch.map(({ lease }) => lease);
      const unhurriedMs = Math.min(...batch.map((due) => due.unhurriedMs));
      const options = { signal: unlessAllAbort(batch), region, unhurriedMs };
      const { settlement } = await this.#host.ask({ kind: 'renewLeases', leases, key }, options);
      if (settlement.kind === 'answer') answer = expect(settlement.answer, 'renewed');
    } catch (error) {
      for (const { reject } of batch) reject(error);
      return;
    }
    const ended = new Set(answer?.ended);
    for (const { lease, resolve, reject } of batch) {
      if (ended.has(lease)) reject(gone());
      else resolve(answer !== null && !answer.timeout);
    }
  }
}

function gone(): SkerryError {
  return new SkerryError({ code: 'LEASE_NOT_FOUND', detail: 'the lease does not exist' });
}

/** Returns a signal that aborts once every renewal in the batch has been aborted. */
function unlessAllAbort(batch: readonly Due[]): AbortSignal {
  const all = new AbortController();
  let left = batch.length;
  const onAbort = (): void => {
    if (--left === 0) all.abort();
  };
  for (const { signal } of batch) {
    if (signal.aborted) onAbort();
    else signal.addEventListener('abort', onAbort, { once: true });
  }
  return all.signal;
}
