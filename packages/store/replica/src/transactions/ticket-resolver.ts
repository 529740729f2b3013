import type { PartitionId } from '@skerry/base';
import type { CommandId } from '../state/command.ts';
import { tell, type WriteWaiter, type WriteOutcome } from '../writes/waiting-writes.ts';
import type { LockedKeyReads } from './locked-key-reads.ts';
import type { PartitionLocator } from './transaction-relay.ts';
import type { Participant } from './cross-partition-calls.ts';
import { ProxyWaiter } from '../writes/proxy-waiter.ts';

/** The parts of a partition that a consistent read needs. */
export interface ReadParticipant extends Participant {
  readonly lockedKeyReads: LockedKeyReads;
}

/** The keys of one partition in which the transaction's writes may not be visible yet. */
interface Part {
  readonly id: PartitionId;
  readonly keys: ReadonlySet<string>;
  /** Whether the keys are being read on this node or on another one. */
  readFrom: 'here' | 'elsewhere';
}

/** A result that is withheld until all of `parts` have been read. */
interface WithheldResult {
  readonly waiter: WriteWaiter;
  readonly outcome: WriteOutcome;
  readonly parts: Set<Part>;
}

/**
 * Resolves a ticket, which a client receives for a write whose outcome is undecided. The home partition knows a
 * transaction's result before the other partitions have applied their writes. This node therefore first reads the
 * transaction's keys consistently in those partitions, and only then reports the result, so that later reads through
 * this node see all of the writes.
 */
export class TicketResolver {
  readonly #replicas: readonly ReadParticipant[];
  readonly #places: PartitionLocator;
  #withheld: WithheldResult[] = [];

  constructor(replicas: readonly ReadParticipant[], places: PartitionLocator) {
    this.#replicas = replicas;
    this.#places = places;
  }

  resolve(id: CommandId, home: PartitionId, waiter: WriteWaiter, timeoutMs: number | null): void {
    (this.#replicas[home] as ReadParticipant).writes.resolve(id, this.afterVisible(waiter, home, timeoutMs), timeoutMs);
  }

  /**
   * Wraps `waiter`. The wrapper takes the home partition's result, and passes it on once the writes are visible through
   * this node.
   */
  afterVisible(waiter: WriteWaiter, home: PartitionId, timeoutMs: number | null): WriteWaiter {
    const { nodeContext } = this.#replicas[home] as ReadParticipant;
    const deadlineMs =
      timeoutMs === null ? null : nodeContext.now.monoMs + timeoutMs + nodeContext.options.timing.fenceGraceMs;
    return new ProxyWaiter(
      () => waiter.open,
      (outcome) => this.#onOutcome(outcome, { home, waiter, deadlineMs }),
    );
  }

  /** Restarts local reads on other nodes if their partition has moved off this node. */
  flush(): void {
    if (this.#withheld.length === 0) return;
    this.#withheld = this.#withheld.filter(({ waiter }) => waiter.open);
    for (const withheld of this.#withheld)
      for (const part of withheld.parts)
        if (part.readFrom === 'here' && this.#places.isRemote(part.id)) this.#readRemotely(withheld, part);
  }

  #onOutcome(
    outcome: WriteOutcome,
    { home, waiter, deadlineMs }: { home: PartitionId; waiter: WriteWaiter; deadlineMs: number | null },
  ): void {
    const { nodeContext } = this.#replicas[home] as ReadParticipant;
    const keysByPartition: Map<PartitionId, Set<string>> = new Map();
    for (const { key } of outcome.kind === 'txn' ? outcome.results : []) {
      const id = nodeContext.slices.partitionOf(key);
      if (id !== home) keysByPartition.set(id, (keysByPartition.get(id) ?? new Set()).add(key));
    }
    const parts = Array.from(keysByPartition, ([id, keys]): Part => ({ id, keys, readFrom: 'here' }));
    const withheld: WithheldResult = { waiter, outcome, parts: new Set(parts) };
    if (parts.length === 0) return tell(waiter, outcome);
    this.#withheld.push(withheld);
    if (deadlineMs !== null)
      nodeContext.atDeadline(
        deadlineMs,
        () => waiter.open,
        () => tell(waiter, { kind: 'undecided' }),
      );
    for (const part of parts)
      if (this.#places.isRemote(part.id)) this.#readRemotely(withheld, part);
      else this.#readLocally(withheld, part);
  }

  #readLocally(withheld: WithheldResult, part: Part): void {
    const replica = this.#replicas[part.id] as ReadParticipant;
    const isOpen = (): boolean => withheld.waiter.open && part.readFrom === 'here';
    const run = (): void => this.#markVisible(withheld, part);
    replica.lockedKeyReads.whenReadable((key) => part.keys.has(key), { run, isOpen });
  }

  #readRemotely(withheld: WithheldResult, part: Part): void {
    part.readFrom = 'elsewhere';
    const left = new Set(part.keys);
    for (const key of part.keys)
      this.#places.readKey(key, {
        isOpen: () => withheld.waiter.open && left.has(key),
        answer: () => {
          left.delete(key);
          if (left.size === 0) this.#markVisible(withheld, part);
        },
      });
  }

  #markVisible(withheld: WithheldResult, part: Part): void {
    withheld.parts.delete(part);
    if (withheld.parts.size === 0) tell(withheld.waiter, withheld.outcome);
  }
}
