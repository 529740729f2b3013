import type { Replica } from '../replica.ts';
import type { LogPosition, VoterMessage } from '../regions/link-message.ts';
import { linkNumberOf } from '../regions/link-number.ts';
import { isRetired } from '../state/regions/retired-logs.ts';
import type { NodeContext } from '../turn/node-context.ts';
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
  readonly replicas: readonly Replica[];
  readonly view: VoterView;
  readonly messenger: VoterMessenger;
}

export function positionsOf({ state }: Replica): LogPosition[] {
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
  readonly #nodeContext: NodeContext;
  readonly #parts: PositionReportsParts;
  #waiting: { readonly ask: PositionsRequest; readonly untilMs: number }[] = [];
  /** True if a read was queued, so that a partition must be flushed to start it. */
  isBehind = false;

  constructor(nodeContext: NodeContext, parts: PositionReportsParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
  }

  get waitingCount(): number {
    return this.#waiting.length;
  }

  receive(ask: PositionsRequest): void {
    const replica = this.#replicaOf(ask);
    if (replica === null) return;
    replica.links.hurry();
    if (this.#hasReached(replica, ask)) this.#report(replica, ask);
    else if (this.#waiting.length < waitingMax)
      this.#waiting.push({ ask, untilMs: this.#nodeContext.now.monoMs + waitMsMax });
  }

  /** Runs after the partitions have applied the turn's entries. */
  flush(): void {
    if (this.#waiting.length === 0) return;
    for (const waiting of this.#waiting.splice(0)) {
      const replica = this.#replicaOf(waiting.ask);
      if (replica === null) continue;
      if (this.#hasReached(replica, waiting.ask) || this.#nodeContext.now.monoMs >= waiting.untilMs)
        this.#report(replica, waiting.ask);
      else this.#waiting.push(waiting);
    }
  }

  #hasReached(replica: Replica, { message }: PositionsRequest): boolean {
    return this.#parts.view.set.version >= message.version && covers(positionsOf(replica), message.after);
  }

  /**
   * The order of the steps matters for I19. The region must count as a voter in the sender's set before it reads its
   * positions, or a new voter could report positions from before it caught up. The region confirms its set version
   * afterwards, so a write that it acknowledges under one version is in every report that it makes under the next.
   */
  #report(replica: Replica, ask: PositionsRequest): void {
    const { view, messenger } = this.#parts;
    const { from, slice, message } = ask;
    const { region } = this.#nodeContext.options;
    const { own } = view;
    // A non-voter has nothing to catch up with. Only a wait that includes non-voters uses its report.
    const isReady = voterIn(own.set, region) === undefined || countsAsVoter(region, own);
    const counts = own.set.version === message.version && isReady && !replica.proposals.isLogRestored;
    const untilMs = this.#nodeContext.now.monoMs + confirmMsMax;
    const isOpen = (): boolean => this.#nodeContext.now.monoMs < untilMs && linkNumberOf(replica) === slice;
    const run = (): void => {
      const { node, round, purpose } = message;
      // A retired log is reported only to a region that asks for it.
      const positions = positionsOf(replica).filter(
        ({ origin }) => !isRetired(replica.state.header, origin) || message.after.some((one) => one.origin === origin),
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
    replica.lockedKeyReads.whenReadable(() => awaitsTransactions, { run, isOpen });
    this.isBehind = true;
  }

  #replicaOf({ slice }: PositionsRequest): Replica | null {
    const replica = this.#parts.replicas[this.#nodeContext.slices.idOf(slice) ?? -1];
    return replica?.isLeader === true && linkNumberOf(replica) === slice ? replica : null;
  }
}
