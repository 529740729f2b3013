import type { RegionId } from '@skerry/base';
import type { RegionCount } from '@skerry/api';
import type { RoundPurpose } from '../regions/frames/link-message.ts';
import type { Replica } from '../replica.ts';
import type { VotingRegions } from '../regions/voters/voting-regions.ts';

/** A procedure that yields the condition under which it continues. */
export type Steps<Result = void> = Generator<() => boolean, Result, void>;

/** Runs a procedure of one partition, whose steps wait for commits, timers and exchanges. */
export class Task {
  readonly #replica: Replica;
  readonly #voters: VotingRegions;
  readonly #isWanted: () => boolean;
  #steps: Steps | null = null;
  #isReady: () => boolean = () => true;

  /** The task ends, without a further step, as soon as `isWanted` is false. */
  constructor(replica: Replica, voters: VotingRegions, isWanted: () => boolean) {
    this.#replica = replica;
    this.#voters = voters;
    this.#isWanted = isWanted;
  }

  get isRunning(): boolean {
    if (this.#steps !== null && !this.#isWanted()) this.#steps = null;
    return this.#steps !== null;
  }

  start(steps: Steps): void {
    this.#steps = steps;
    this.advance();
  }

  /** Runs the steps whose conditions hold. Never call it inside a partition's flush. */
  advance(): void {
    while (this.isRunning && this.#isReady()) {
      const next = (this.#steps as Steps).next();
      if (next.done === true) this.#steps = null;
      else this.#isReady = next.value;
    }
  }

  /** Begins a round, by default with a majority of the voters. Its `regions` are null until it is complete. */
  beginRound(kind: RoundPurpose, count: RegionCount = 'majority'): { regions: readonly RegionId[] | null } {
    const { rounds, view } = this.#voters;
    const round: { regions: readonly RegionId[] | null } = { regions: null };
    rounds.begin({
      kind,
      keys: this.#replica.id,
      quorum: () => view.quorumOf(count),
      isOpen: () => this.isRunning,
      onDone: (regions) => {
        round.regions = regions;
        this.advance();
      },
    });
    return round;
  }

  /** Waits until a majority has this node's mark, and this node has their later marks. Returns those regions. */
  *exchange(kind: RoundPurpose = 'exchange', count?: RegionCount): Steps<readonly RegionId[]> {
    const round = this.beginRound(kind, count);
    yield () => round.regions !== null;
    return round.regions ?? [];
  }

  *sleep(delayMs: number): Steps {
    const { nodeContext } = this.#replica;
    const untilMs = nodeContext.now.monoMs + delayMs;
    yield () => nodeContext.now.monoMs >= untilMs;
  }
}
