import { clientId, hashText, randomHex, utf8Encode, type NodeId, type SeededRandom } from '@skerry/base';
import type { Operation } from '@skerry/replica';
import { startWallMs } from '@skerry/testing/internal';
import type { World } from '../world.ts';

/** No key ever has this value, so a write that expects it goes through the log and changes nothing. */
const absent = utf8Encode('absent');

/** Blocking calls that are sent once, to one node. The simulated clients retry elsewhere, which hides a node that is stuck. */
export class Probes {
  readonly #world: World;
  readonly #random: SeededRandom;
  readonly #unfinished: Set<{ description: string }> = new Set();

  constructor(world: World, random: SeededRandom) {
    this.#world = world;
    this.#random = random;
  }

  /** Calls that have no response yet, or have failed. */
  get unfinished(): string[] {
    return Array.from(this.#unfinished, ({ description }) => description);
  }

  /** Every running member gets a read and a write for each partition, a list, and a transaction over all partitions. */
  send(): void {
    const { machines, members, plan } = this.#world;
    for (const { name, isUp, paused } of machines.values()) {
      if (!isUp || paused || !members.has(name)) continue;
      const keys = Array.from({ length: plan.partitionCount }, (_, partition) => this.#keyIn(partition));
      for (const key of keys) {
        this.#call(name, { kind: 'get', key, consistent: true });
        this.#call(name, { kind: 'swap', key, oldValue: absent, newValue: null });
      }
      this.#call(name, { kind: 'list', prefix: 'account', after: '', limit: 100, consistent: true, keysOnly: true });
      this.#call(name, {
        kind: 'txn',
        compares: keys.map((key) => ({ kind: 'value', key, equals: absent })),
        then: keys.map((key) => ({ kind: 'set', key, value: absent })),
        otherwise: [],
      });
    }
  }

  /** A new key, so that probes do not wait for each other's locks. */
  #keyIn(partition: number): string {
    for (;;) {
      const key = `probe-${randomHex(this.#random, 4)}`;
      if (hashText(key) % this.#world.plan.partitionCount === partition) return key;
    }
  }

  #call(node: NodeId, operation: Operation): void {
    const probe = { description: `${operation.kind} at ${node}` };
    this.#unfinished.add(probe);
    const client = clientId(startWallMs.toString(16).padStart(12, '0') + randomHex(this.#random, 10));
    const id = { client, sequence: 1, answeredBelow: 1, retry: false };
    const isWrite = operation.kind === 'swap' || operation.kind === 'txn';
    this.#world.request(
      node,
      { operation, ...(isWrite ? { id } : {}), timeoutMs: null },
      {
        onAnswer: (answer) => {
          if (answer.kind === 'error') probe.description += ` (${answer.code})`;
          else this.#unfinished.delete(probe);
        },
        onLost: () => (probe.description += ' (connection lost)'),
      },
    );
  }
}
