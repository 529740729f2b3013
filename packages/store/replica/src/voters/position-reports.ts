import type { Partition } from '../partition.ts';
import type { LogPosition, VoterMessage } from '../regions/link-message.ts';
import { linkNumberOf } from '../regions/link-number.ts';
import { isRetired } from '../state/regions/retired-logs.ts';
import type { Turn } from '../turn/turn.ts';
import { countsAsVoter, voterIn } from './agreement.ts';
import type { Delivery, VoterMessenger } from './messenger.ts';
import type { VoterView } from './voter-view.ts';

type PositionsRequest = Delivery<Extract<VoterMessage, { kind: 'positionsAsk' }>>;

/**
 * The maximum number of requests that wait for their positions. Further requests are dropped, and their senders retry.
 */
const waitingMax = 1_024;
/**
 * After this time, a waiting request receives the current positions. Its sender learns of the progress and sends a new
 * request.
 */
const waitMsMax = 1_000;
/** A report that the quorum has not confirmed within this time is abandoned. */
const confirmMsMax = 10_000;

interface PositionReportsParts {
  readonly partitions: readonly Partition[];
  readonly view: VoterView;
  readonly messenger: VoterMessenger;
}

export function positionsOf({ state }: Partition): LogPosition[] {
  return Array.from(state.header.origins, ([origin, { region, applied: received }]) => ({
    origin,
    region,
    applied: state.regions.applied(origin),
    received,
  }));
}

/** True if `positions` has reached every position in `wanted`. */
export function covers(positions: readonly LogPosition[], wanted: readonly LogPosition[]): boolean {
  return wanted.every(({ origin, applied, received }) => {
    const position = positions.find((one) => one.origin === origin);
    return (position?.applied ?? 0) >= applied && (position?.received ?? 0) >= received;
  });
}

/**
 * Runs on a partition's leader, and reports its region-log positions to the nodes, in any region, whose calls wait for
 * them.
 */
export class PositionReports {
  readonly #turn: Turn;
  readonly #parts: PositionReportsParts;
  #waiting: { readonly ask: PositionsRequest; readonly untilMs: number }[] = [];
  /** True if a read was queued, so that a partition must be flushed to start it. */
  isBehind = false;

  constructor(turn: Turn, parts: PositionReportsParts) {
    this.#turn = turn;
    this.#parts = parts;
  }

  get waitingCount(): number {
    return this.#waiting.length;
  }

  receive(ask: PositionsRequest): void {
    const partition = this.#partitionOf(ask);
    if (partition === null) return;
    partition.links.hurry();
    if (this.#hasReached(partition, ask)) this.#report(partition, ask);
    else if (this.#waiting.length < waitingMax) this.#waiting.push({ ask, untilMs: this.#turn.now.monoMs + waitMsMax });
  }

  /** Runs after the partitions have applied the turn's entries. */
  flush(): void {
    if (this.#waiting.length === 0) return;
    for (const waiting of this.#waiting.splice(0)) {
      const partition = this.#partitionOf(waiting.ask);
      if (partition === null) continue;
      if (this.#hasReached(partition, waiting.ask) || this.#turn.now.monoMs >= waiting.untilMs)
        this.#report(partition, waiting.ask);
      else this.#waiting.push(waiting);
    }
  }

  #hasReached(partition: Partition, { message }: PositionsRequest): boolean {
    return this.#parts.view.set.version >= message.version && covers(positionsOf(partition), message.after);
  }

  /**
   * The order of the steps matters for I19. The region must count as a voter in the sender's set before it reads its
   * positions, or a new voter could report positions from before it caught up. The region confirms its set version
   * afterwards, so a write that it acknowledges under one version is in every report that it makes under the next.
   */
  #report(partition: Partition, ask: PositionsRequest): void {
    const { view, messenger } = this.#parts;
    const { from, slice, message } = ask;
    const { region } = this.#turn.options;
    const { own } = view;
    // A non-voter has nothing to catch up with. Only a wait that includes non-voters uses its report.
    const isReady = voterIn(own.set, region) === undefined || countsAsVoter(region, own);
    const counts = own.set.version === message.version && isReady && !partition.proposals.isLogRestored;
    const untilMs = this.#turn.now.monoMs + confirmMsMax;
    const isOpen = (): boolean => this.#turn.now.monoMs < untilMs && linkNumberOf(partition) === slice;
    const run = (): void => {
      const { node, round, purpose } = message;
      // A retired log is reported only to a region that asks for it.
      const positions = positionsOf(partition).filter(
        ({ origin }) =>
          !isRetired(partition.state.header, origin) || message.after.some((one) => one.origin === origin),
      );
      const report = { kind: 'positions', node, round, purpose, counts, positions } as const;
      const serve = (): void => messenger.send(from, slice, { ...report, version: view.set.version });
      view.firstPartition.linearize({ serve, isOpen });
      this.isBehind = true;
    };
    // Applied positions are committed. Only a report that must include all earlier commits needs the partition's quorum.
    const mustBeCurrent = message.purpose === 'read' ? from !== region : from === region;
    if (!mustBeCurrent) return run();
    // The caller of a transaction receives its response before all partitions have logged their parts, so wait for
    // those parts.
    const awaitsTransactions = message.purpose === 'transaction' || message.purpose === 'everything';
    partition.lockedKeyReads.whenReadable(() => awaitsTransactions, { run, isOpen });
    this.isBehind = true;
  }

  #partitionOf({ slice }: PositionsRequest): Partition | null {
    const partition = this.#parts.partitions[this.#turn.slices.idOf(slice) ?? -1];
    return partition?.isLeader === true && linkNumberOf(partition) === slice ? partition : null;
  }
}
