import { randomHex } from '@skerry/base';
import { mustBeApplied, signalOf } from '../answers.ts';
import { checkKinds } from '../arguments.ts';
import type { Host } from '../host.ts';
import { checkKey } from '../values.ts';
import type { CallRunner } from './call-runner.ts';
import { Lease, type LeaseOptions } from './lease.ts';
import { Renewals } from './renewals.ts';

/** Requests the leases of one client, and tracks the active leases so that closing the client stops their renewal. */
export class Leases {
  readonly #host: Host;
  readonly #calls: CallRunner;
  readonly #renewals: Renewals;
  readonly #active = new Set<Lease>();

  constructor(host: Host, calls: CallRunner) {
    this.#host = host;
    this.#calls = calls;
    this.#renewals = new Renewals({
      partitionCount: () => calls.partitionCount,
      endOfTurn: (run) => host.endOfTurn(run),
      ask: (operation, options) => calls.renew(operation, options),
    });
  }

  /** Implements `Client.lease`. */
  async grant(ttlMs: number, options: LeaseOptions): Promise<Lease> {
    checkKinds(options, 'options (such as { key })');
    const id = options.id ?? randomHex(this.#host.random, 16);
    const key = checkKey(options.key);
    const call = { blocking: true, ...signalOf(options) };
    const granted = await this.#calls.ask({ kind: 'leaseGrant', lease: id, ttlMs, key }, call);
    mustBeApplied(granted, 'granting the lease');
    // A lease exists only in the region that granted it, so its renewals and its revocation must go there.
    const { region, sentMs } = granted;
    const lease: Lease = new Lease(
      { id, key, ttlMs },
      {
        host: this.#host,
        grantedMs: sentMs ?? this.#host.nowMs(),
        calls: {
          keepAlive: (signal, remainingMs) => this.#renewals.renew({ lease: id, key, region, remainingMs }, signal),
          revoke: async (signal) => {
            mustBeApplied(
              await this.#calls.ask({ kind: 'leaseRevoke', lease: id, key }, { blocking: true, signal }, region),
              'revoking the lease',
            );
          },
          onEnded: () => this.#active.delete(lease),
        },
      },
    );
    this.#active.add(lease);
    return lease;
  }

  /** Stops renewing all leases, which then expire after their TTL. */
  stopAll(): void {
    for (const lease of this.#active) lease.stop();
  }
}
