import { randomChance, randomInt, randomPick, type NodeId, type SeededRandom } from '@skerry/base';
import type { Answer, ProgramOperation, RequestHandle, Seen, WriteId, WriteOperation } from '@skerry/replica';
import type { SometimesName } from '../sometimes.ts';
import type { World } from '../world.ts';
import { isHaltRefusal, isVoterRefusal } from './retrying-read.ts';

/** The outcome of a write, as its client saw it. */
export type CallEnd =
  | {
      readonly kind: 'answer';
      readonly answer: Answer;
      readonly label: string;
      /** True if the write was sent more than once, possibly to different nodes. */
      readonly retried: boolean;
      readonly seen: Seen | null;
      /**
       * True if the client had begun to resolve the write's ticket, so the resulting fence may still reject the write.
       */
      readonly fenced: boolean;
    }
  /** The write had no effect, and never will. */
  | { readonly kind: 'noEffect' }
  | { readonly kind: 'unknown' };

export interface WriteCallOptions {
  readonly world: World;
  readonly random: SeededRandom;
  readonly operation: WriteOperation | ProgramOperation;
  readonly id: Omit<WriteId, 'retry' | 'answeredBelow'>;
  readonly answeredBelow: () => number;
  /** Null for a blocking call. */
  readonly timeoutMs: number | null;
  /** The write waits for a majority of the regions. That may never come, so every attempt keeps its timeout. */
  readonly regions?: 'majority' | undefined;
  readonly pickNode: (world: World) => NodeId;
  readonly onEnd: (end: CallEnd) => void;
  /** Called for a response that no correct node would send. */
  readonly onAnomaly: (message: string) => void;
}

/** Error codes that mean that the node rejected the request without processing it, with their coverage events. */
const refusals: Readonly<Record<string, SometimesName>> = {
  OVERLOADED: 'overloaded',
  STORAGE_FULL: 'storage full',
  PENDING_FULL: 'pending full',
};

/**
 * Drives one write to completion: sends it, retries at another node if no response arrives, and resolves its ticket.
 */
export class WriteCall {
  readonly #options: WriteCallOptions;
  readonly #ticket: string;
  #attempts = 0;
  #handles: RequestHandle[] = [];
  #over = false;
  #resolving = false;
  readonly #startMs: number;
  readonly #life: World['firstLife'];

  constructor(options: WriteCallOptions, partition: number) {
    this.#options = options;
    this.#startMs = options.world.queue.nowMs;
    this.#ticket = `${options.world.region}:${partition}:${options.id.client}:${options.id.sequence}`;
    this.#life = options.world.firstLife;
    this.#attempt(options.timeoutMs);
  }

  get #isQuorumless(): boolean {
    const { operation } = this.#options;
    return 'consistent' in operation && !operation.consistent;
  }

  /** Whether the region was restored from a backup since the call began. It would then treat a retry as a new write. */
  get #isOfLostLife(): boolean {
    return this.#options.world.firstLife !== this.#life;
  }

  #attempt(timeoutMs: number | null): void {
    const { world, operation, id, answeredBelow, pickNode, random, regions } = this.#options;
    if (this.#isOfLostLife) return this.#end({ kind: 'unknown' });
    const attempt = ++this.#attempts;
    const request = this.#resolving
      ? { operation: { kind: 'resolve' as const, ticket: this.#ticket }, timeoutMs: null }
      : {
          operation,
          id: { ...id, answeredBelow: answeredBelow(), retry: attempt > 1 },
          timeoutMs,
          ...(regions && { regions }),
        };
    const handle = world.request(pickNode(world), request, {
      onAnswer: (answer, label, seen) => this.#answered(answer, { label, seen, attempt }),
      onLost: () => this.#silent(attempt),
    });
    this.#handles.push(handle);
    const patienceMs =
      timeoutMs === null ? randomInt(random, 800, 5_000) : timeoutMs + 1_500 + randomInt(random, 0, 1_500);
    world.queue.after(patienceMs, () => {
      if (attempt === this.#attempts) this.#silent(attempt);
    });
  }

  #answered(answer: Answer, { label, seen, attempt }: { label: string; seen: Seen | null; attempt: number }): void {
    if (this.#over) return;
    if (this.#isOfLostLife) return this.#end({ kind: 'unknown' });
    const { world, onAnomaly, random, timeoutMs } = this.#options;
    if (answer.kind === 'error') {
      const refusal = isHaltRefusal(world, answer)
        ? 'call refused during a halt'
        : isVoterRefusal(this.#options, answer)
          ? 'write refused before the first voters'
          : refusals[answer.code];
      if (refusal !== undefined) {
        world.sometimes.saw(refusal);
        if (this.#attempts === 1 && !this.#resolving) return this.#end({ kind: 'noEffect' });
        return this.#againSoon(attempt);
      }
      // Some nodes have not yet announced support for cross-partition transactions.
      if (answer.code === 'CROSS_PARTITION') return this.#end({ kind: 'noEffect' });
      if (answer.code === 'LEASE_NOT_FOUND' || answer.code === 'LEASE_EXISTS' || answer.code === 'LIMIT_EXCEEDED')
        return this.#end({ kind: 'noEffect' });
      onAnomaly(`${answer.code} for ${this.#ticket}, which was never answered`);
      return this.#end({ kind: 'unknown' });
    }
    const outcome = 'outcome' in answer ? answer.outcome : undefined;
    if (outcome === 'notApplied') {
      world.sometimes.saw(this.#resolving || this.#attempts > 1 ? 'fence won' : 'not applied without a log');
      return this.#end({ kind: 'noEffect' });
    }
    // The write timed out before a replica or the receiving node's own disk confirmed it, so it has no receipt.
    if (outcome === 'undecided' && this.#isQuorumless && !('receipt' in answer) && !this.#resolving)
      return this.#end({ kind: 'unknown' });
    if (outcome === 'undecided' && !this.#isQuorumless) {
      world.sometimes.saw('undecided');
      if (attempt !== this.#attempts) return;
      if (randomChance(random, 0.3)) return this.#end({ kind: 'unknown' });
      this.#resolving = true;
      return this.#attempt(null);
    }
    if (this.#resolving) world.sometimes.saw('resolved');
    // The write was accepted and promoted, but the client never received its receipt.
    if (this.#resolving && this.#isQuorumless && !('receipt' in answer)) return this.#end({ kind: 'unknown' });
    const isLate = timeoutMs !== null && attempt === 1 && world.queue.nowMs - this.#startMs > timeoutMs + 5;
    if (outcome === 'applied' && (isLate || this.#resolving)) world.sometimes.saw('request won against fence');
    const retried = this.#attempts > 1;
    this.#end({ kind: 'answer', answer, label, seen, fenced: this.#resolving, retried });
  }

  /** Handles an attempt whose connection was lost, or that has had no response for too long. */
  #silent(attempt: number): void {
    if (this.#over || attempt !== this.#attempts) return;
    const { random, timeoutMs } = this.#options;
    if (timeoutMs === null || this.#resolving) return this.#againSoon(attempt);
    const choice = randomPick(random, ['again', 'resolve', 'giveUp'] as const);
    if (choice === 'giveUp') return this.#end({ kind: 'unknown' });
    if (choice === 'resolve') this.#resolving = true;
    this.#againSoon(attempt);
  }

  #againSoon(attempt: number): void {
    const { world, random, timeoutMs, regions } = this.#options;
    world.queue.after(randomInt(random, 0, 120), () => {
      if (this.#over || attempt !== this.#attempts) return;
      if (randomChance(random, 0.5)) this.#cancel();
      this.#attempt(this.#resolving || (regions === undefined && randomChance(random, 0.5)) ? null : timeoutMs);
    });
  }

  #cancel(): void {
    for (const handle of this.#handles) this.#options.world.cancel(handle);
    this.#handles = [];
  }

  #end(end: CallEnd): void {
    this.#over = true;
    if (randomChance(this.#options.random, 0.5)) this.#cancel();
    this.#options.onEnd(end);
  }
}
