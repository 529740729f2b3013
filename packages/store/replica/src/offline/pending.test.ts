import { clientId, nodeId, partitionId, replicaId, utf8Encode } from '@skerry/base';
import type { Dot } from '@skerry/crdt';
import { expect, it } from 'vitest';
import { PendingWrites, type Acknowledgement, type HeldWrite, type PackWritten } from './pending.ts';
import { MemoryStorage } from '../store/memory-storage.ts';
import { defaultLimits, defaultTiming, type CoreOptions } from '../node/core-api.ts';
import { StagedStore } from '../store/staged-store.ts';
import { NodeContext } from '../node/node-context.ts';

const replica = replicaId(7);
const options = { node: nodeId('n1'), timing: defaultTiming, limits: defaultLimits } as CoreOptions;

/** One node whose storage survives restarts. */
class Node {
  readonly storage: MemoryStorage = new MemoryStorage();
  nodeContext: NodeContext = this.#newTurn();
  pending: PendingWrites = this.#open();
  durable: (PackWritten | Acknowledgement)[] = [];

  restart(): void {
    this.storage.crash();
    this.nodeContext = this.#newTurn();
    this.pending = this.#open();
    this.durable = [];
  }

  hold(sequence: number): HeldWrite {
    return this.pending.hold({
      client: clientId('0'.repeat(32)),
      sequence,
      answeredBelow: 1,
      origin: nodeId('n1'),
      write: {
        key: `k${sequence}`,
        op: {
          dot: this.dot(sequence),
          stamp: { wallMs: 1_000 + sequence, counter: 0, replica },
          body: { type: 'register', value: utf8Encode(`v${sequence}`), replaces: null },
        },
        base: null,
      },
    });
  }

  dot(sequence: number): Dot {
    return { replica, sequence };
  }

  /** Ends a turn and syncs its batch, which includes the applied state if `saves` is set. */
  sync({ saves = false } = {}): void {
    this.pending.flush();
    if (saves) this.nodeContext.store.saveDeferred();
    const batch = this.nodeContext.store.takeBatch();
    if (batch === null) return;
    this.storage.enqueue(batch.writes);
    this.storage.flushOne();
    this.nodeContext.onDurable(batch.id);
  }

  records(): string[] {
    return [...this.storage.scan({ from: 'w/', to: 'w0' })].map(({ key }) => key);
  }

  #newTurn(): NodeContext {
    return new NodeContext(options, new StagedStore(this.storage), { monoMs: 0, wallMs: 0 });
  }

  #open(): PendingWrites {
    const waiter = { onDurable: (effect: PackWritten | Acknowledgement) => void this.durable.push(effect) };
    return new PendingWrites(partitionId(0), this.nodeContext, (effect) =>
      this.nodeContext.whenDurable(waiter, effect),
    );
  }
}

it('I5: the pending writes of one event-loop iteration are stored as one record, and all survive a crash', () => {
  const node = new Node();
  for (const sequence of [1, 2, 3]) node.hold(sequence);
  node.sync();
  expect(node.records()).toHaveLength(1);
  node.hold(4);
  node.sync();
  expect(node.records()).toHaveLength(2);
  node.restart();
  expect([...node.pending.all()].map(({ write }) => write.key)).toEqual(['k1', 'k2', 'k3', 'k4']);
  expect(node.pending.count).toBe(4);
});

it('a pending write is acknowledged only once it is durable', () => {
  const node = new Node();
  const held = node.hold(1);
  const push = { kind: 'pushHeld', from: options.node, dots: [node.dot(1)] } as const;
  node.pending.acknowledgeWhenDurable(push);
  node.pending.flush();
  const batch = node.nodeContext.store.takeBatch();
  // The write arrives again while its batch is in flight.
  node.pending.acknowledgeWhenDurable(push);
  expect(node.durable).toEqual([]);
  node.nodeContext.onDurable(batch?.id ?? 0);
  expect(node.durable).toEqual([{ kind: 'packWritten', writes: [held], acknowledgements: [push] }, push]);
});

it('I5, I7: a stored batch of pending writes is deleted only when the state that includes the outcome of all of them is saved', () => {
  const node = new Node();
  for (const sequence of [1, 2]) node.hold(sequence);
  node.sync();
  node.pending.release(node.dot(1));
  node.sync({ saves: true });
  expect(node.records()).toHaveLength(1);
  // The restart reloads the settled write from its record, so the partition must release it again.
  node.restart();
  expect(node.pending.count).toBe(2);
  node.pending.release(node.dot(1));
  node.pending.release(node.dot(2));
  node.sync();
  expect(node.records()).toHaveLength(1);
  node.sync({ saves: true });
  expect(node.records()).toEqual([]);
});

it('record numbers continue after a restart, so no pending write is overwritten', () => {
  const node = new Node();
  node.hold(1);
  node.sync();
  node.restart();
  node.hold(2);
  node.sync();
  node.restart();
  expect(node.pending.count).toBe(2);
});

it('a pending write is never stored if its outcome is decided in the event-loop iteration in which it arrived', () => {
  const node = new Node();
  node.hold(1);
  node.pending.release(node.dot(1));
  node.sync({ saves: true });
  expect(node.records()).toEqual([]);
});

it('a pending write returns the same encoded command before and after a crash', () => {
  const node = new Node();
  const held = [node.hold(1), node.hold(2)];
  node.sync();
  const before = held.map(({ command }) => Array.from(command));
  node.restart();
  expect([...node.pending.all()].map(({ command }) => Array.from(command))).toEqual(before);
});
