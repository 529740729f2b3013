import { clientId, hashText, randomChance, randomHex, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { noKey } from '@skerry/protocol';
import type { Operation } from '@skerry/replica';
import { startWallMs } from '@skerry/testing/internal';
import { partitionCountIn } from '../splits.ts';
import type { World } from '../world.ts';
import { leaderOf } from './leader.ts';

const grantEveryMs = 700;

/**
 * Callers that grant a lease and renew it once, just before it expires, through any node. The client library never
 * renews that late, but clients of the etcd and Consul APIs may. Like theirs, some of the leases have no key.
 */
export class LateRenewals {
  readonly #world: World;
  readonly #random: SeededRandom;
  #isStopped = false;

  constructor(world: World, random: SeededRandom) {
    this.#world = world;
    this.#random = random;
  }

  start(): void {
    const { queue, plan } = this.#world;
    if (this.#isStopped) return;
    queue.after(grantEveryMs, () => this.start());
    const lease = `load-late-${randomHex(this.#random, 4)}`;
    const key = (plan.splits?.count ?? plan.partitionCount) === 1 && randomChance(this.#random, 0.5) ? noKey : lease;
    const ttlMs = randomPick(this.#random, [1_000, 2_000, 5_000]);
    this.#call({ kind: 'leaseGrant', lease, key, ttlMs }, () => this.#renewLate(lease, key));
  }

  stop(): void {
    this.#isStopped = true;
  }

  #renewLate(lease: string, key: string): void {
    const { queue, sometimes } = this.#world;
    const partition = hashText(lease) % partitionCountIn(this.#world);
    const leader = leaderOf(this.#world, partition);
    const replica = leader?.core?.replicasForTests[partition];
    const stored = replica?.state.leases.findLive(lease) ?? null;
    if (leader === null || replica === undefined || stored === null) return;
    const leftMs = stored.expiresMs - replica.clusterTime.at(leader.now.monoMs);
    queue.after(leftMs - randomInt(this.#random, 1, stored.ttlMs / 20), () =>
      this.#call({ kind: 'leaseKeepAlive', lease, key }, () => {
        if (key === noKey) sometimes.saw('keyless lease renewed');
      }),
    );
  }

  #call(operation: Operation, onApplied: () => void): void {
    const client = clientId(startWallMs.toString(16).padStart(12, '0') + randomHex(this.#random, 10));
    const id = { client, sequence: 1, answeredBelow: 1, retry: false };
    this.#world.request(
      randomPick(this.#random, [...this.#world.members]),
      { operation, id, timeoutMs: null },
      {
        onAnswer: (answer) => {
          if (answer.kind === 'lease' && answer.outcome === 'applied') onApplied();
        },
        onLost: () => {},
      },
    );
  }
}
