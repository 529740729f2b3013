import type { PartitionId } from '@skerry/base';
import type { WaitingRead } from '../group/reads.ts';
import type { CommandId } from '../state/command.ts';
import { tell, type WriteWaiter, type WriteOutcome } from '../writes/waiting-writes.ts';
import type { HeldKeys } from './held-keys.ts';
import type { PartitionLocator } from './transaction-relay.ts';
import type { Participant } from './cross-partition-calls.ts';
import { ProxyWaiter } from '../writes/proxy-waiter.ts';

const retryDelayMs = 50;

/** The parts of a partition that a consistent read needs. */
export interface ReadParticipant extends Participant {
  readonly heldKeys: HeldKeys;
  linearize(read: WaitingRead): void;
}

/** The keys of one partition in which the transaction's writes may not be visible yet. */
interface Part {
  readonly id: PartitionId;
  readonly keys: ReadonlySet<string>;
  /** Whether the keys are being read on this node or on another one. */
  way: 'here' | 'elsewhere';
}

/** A result that is withheld until all of `parts` have been read. */
interface WithheldResult {
  readonly waiter: WriteWaiter;
  readonly end: WriteOutcome;
  readonly parts: Set<Part>;
}

/**
 * Resolves a ticket, which a client receives for a write whose outcome is undecided. The home partition knows a
 * transaction's result before the other partitions have applied their writes. This node therefore first reads the
 * transaction's keys consistently in those partitions, and only then reports the result, so that later reads through
 * this node see all of the writes.
 */
export class TicketResolver {
  readonly #partitions: readonly ReadParticipant[];
  readonly #places: PartitionLocator;
  #withheld: WithheldResult[] = [];

  constructor(partitions: readonly ReadParticipant[], places: PartitionLocator) {
    this.#partitions = partitions;
    this.#places = places;
  }

  resolve(id: CommandId, home: PartitionId, waiter: WriteWaiter, timeoutMs: number | null): void {
    (this.#partitions[home] as ReadParticipant).writes.resolve(
      id,
      this.afterVisible(waiter, home, timeoutMs),
      timeoutMs,
    );
  }

  /**
   * Wraps `waiter`. The wrapper takes the home partition's result, and passes it on once the writes are visible through
   * this node.
   */
  afterVisible(waiter: WriteWaiter, home: PartitionId, timeoutMs: number | null): WriteWaiter {
    const { turn } = this.#partitions[home] as ReadParticipant;
    const deadlineMs = timeoutMs === null ? null : turn.now.monoMs + timeoutMs + turn.options.timing.fenceGraceMs;
    return new ProxyWaiter(
      () => waiter.open,
      (end) => this.#ended(end, { home, waiter, deadlineMs }),
    );
  }

  /** Restarts local reads on other nodes if their partition has moved off this node. */
  flush(): void {
    if (this.#withheld.length === 0) return;
    this.#withheld = this.#withheld.filter(({ waiter }) => waiter.open);
    for (const late of this.#withheld)
      for (const part of late.parts)
        if (part.way === 'here' && this.#places.isAway(part.id)) this.#readElsewhere(late, part);
  }

  #ended(
    end: WriteOutcome,
    { home, waiter, deadlineMs }: { home: PartitionId; waiter: WriteWaiter; deadlineMs: number | null },
  ): void {
    const { turn } = this.#partitions[home] as ReadParticipant;
    const keysOf: Map<PartitionId, Set<string>> = new Map();
    for (const { key } of end.kind === 'txn' ? end.results : []) {
      const id = turn.slices.partitionOf(key);
      if (id !== home) keysOf.set(id, (keysOf.get(id) ?? new Set()).add(key));
    }
    const parts = Array.from(keysOf, ([id, keys]): Part => ({ id, keys, way: 'here' }));
    const late: WithheldResult = { waiter, end, parts: new Set(parts) };
    if (parts.length === 0) return tell(waiter, end);
    this.#withheld.push(late);
    if (deadlineMs !== null) turn.at(deadlineMs, () => tell(waiter, { kind: 'undecided' }));
    for (const part of parts)
      if (this.#places.isAway(part.id)) this.#readElsewhere(late, part);
      else this.#readHere(late, part);
  }

  #readHere(late: WithheldResult, part: Part): void {
    const partition = this.#partitions[part.id] as ReadParticipant;
    const isOpen = (): boolean => late.waiter.open && part.way === 'here';
    const run = (): void => this.#markVisible(late, part);
    partition.heldKeys.whenReadable((key) => part.keys.has(key), { run, isOpen });
  }

  #readElsewhere(late: WithheldResult, part: Part): void {
    const { turn } = this.#partitions[part.id] as ReadParticipant;
    part.way = 'elsewhere';
    const left = new Set(part.keys);
    const look = (key: string): void =>
      this.#places.look(key, {
        isOpen: () => late.waiter.open && left.has(key),
        answer: (answer) => {
          if (answer.kind === 'error' && answer.code === 'OVERLOADED')
            return turn.at(turn.now.monoMs + retryDelayMs, () => look(key));
          left.delete(key);
          if (left.size === 0) this.#markVisible(late, part);
        },
      });
    for (const key of part.keys) look(key);
  }

  #markVisible(late: WithheldResult, part: Part): void {
    late.parts.delete(part);
    if (late.parts.size === 0) tell(late.waiter, late.end);
  }
}
