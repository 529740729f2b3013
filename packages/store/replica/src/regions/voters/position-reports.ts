import type { RegionId } from '@skerry/base';
import type { Proof, RoundPurpose, VoterMessage } from '../frames/link-message.ts';
import { linkNumberOf } from '../frames/link-number.ts';
import { openProposalOf, type Mark } from '../../state/global/global-state.ts';
import { compareBallots } from '../../state/global/messages.ts';
import { isAtLeast } from '../../state/upgrades/cluster-version.ts';
import { isRetired } from '../../state/regions/retired-logs.ts';
import type { NodeContext } from '../../node/node-context.ts';
import { countsAsVoter, majorityOf, voterIn } from './agreement.ts';
import type { Delivery, VoterMessenger } from './messenger.ts';
import { hasApplied, isExchange, isRead, positionsOf } from './progress.ts';
import type { VoterView } from './voter-view.ts';
import type { LinkedReplica } from '../region-links.ts';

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
  readonly replicas: readonly LinkedReplica[];
  readonly view: VoterView;
  readonly messenger: VoterMessenger;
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
    replica.links.hurry(ask.message.after);
    if (this.#hasReached(replica, ask)) return this.#report(replica, ask);
    const source = this.#sourceOf(ask);
    if (source !== undefined) replica.links.unreported.pull(source);
    if (this.#waiting.length < waitingMax)
      this.#waiting.push({ ask, untilMs: this.#nodeContext.now.monoMs + waitMsMax });
  }

  /** Runs after the partitions have applied the turn's entries. */
  flush(): void {
    if (this.#waiting.length === 0) return;
    for (const waiting of this.#waiting.splice(0)) {
      const replica = this.#replicaOf(waiting.ask);
      if (replica === null) continue;
      if (this.#hasReached(replica, waiting.ask)) this.#report(replica, waiting.ask);
      else if (this.#nodeContext.now.monoMs >= waiting.untilMs) this.#giveUp(replica, waiting.ask);
      else this.#waiting.push(waiting);
    }
  }

  #giveUp(replica: LinkedReplica, ask: PositionsRequest): void {
    const { after: positions, proof } = ask.message;
    const source = this.#sourceOf(ask);
    if (source !== undefined && !hasApplied(replica, { positions, proof })) replica.links.unreported.compare(source);
    this.#report(replica, ask);
  }

  /** The other region that has what the request waits for. */
  #sourceOf({ message }: PositionsRequest): Proof['source'] {
    const source = message.proof?.source;
    return source?.region === this.#nodeContext.options.region ? undefined : source;
  }

  #hasReached(replica: LinkedReplica, { message }: PositionsRequest): boolean {
    const { version, after: positions, proof } = message;
    return this.#parts.view.set.version >= version && hasApplied(replica, { positions, proof });
  }

  /** A write of this region's current log needs no proof, because no other region can have other entries at its position. */
  #proofOf({ state: { header, values } }: LinkedReplica, purpose: RoundPurpose): Proof | undefined {
    if (purpose === 'write' || purpose === 'transaction') return undefined;
    const { era } = this.#parts.view.set;
    return {
      context: purpose === 'exchange' ? undefined : header.context.clone(),
      mark: era !== undefined && (isExchange(purpose) || purpose === 'catchUp') ? values.global.markOf(era) : undefined,
    };
  }

  /**
   * The order of the steps matters for I19. The region must count as a voter in the sender's set before it reads its
   * positions, or a new voter could report positions from before it caught up. The region confirms its set version
   * afterwards, so a write that it acknowledges under one version is in every report that it makes under the next.
   */
  #report(replica: LinkedReplica, ask: PositionsRequest): void {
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
      // The caller will wait for these positions, which include the entries since its request arrived.
      replica.links.hurry();
      const proof = this.#proofOf(replica, purpose);
      const report = { kind: 'positions', node, round, purpose, counts, positions, proof } as const;
      const serve = (): void => {
        const { version } = view.set;
        messenger.send(from, slice, { ...report, version });
        if (counts && version === message.version && proof?.mark !== undefined && purpose === 'exchange')
          for (const learner of this.#learnersOf(replica, proof.mark))
            messenger.send(learner, slice, { kind: 'accepted', version, mark: proof.mark });
      };
      view.firstPartition.linearize({ serve, isOpen });
      this.isBehind = true;
    };
    // Applied positions are committed. Only a report that must include all earlier commits needs the partition's quorum.
    const mustBeCurrent = isExchange(message.purpose) || (isRead(message.purpose) ? from !== region : from === region);
    if (!mustBeCurrent) return run();
    // The caller of a transaction receives its response before all partitions have logged their parts, so wait for
    // those parts.
    const awaitsTransactions = message.purpose === 'transaction' || message.purpose === 'everything';
    replica.lockedKeyReads.whenReadable(() => awaitsTransactions, { run, isOpen });
    this.isBehind = true;
  }

  /** If the holder's region and one other are a majority, that region can learn of the decision a round trip before the holder. */
  #learnersOf({ state }: LinkedReplica, mark: Mark): readonly RegionId[] {
    const { set, voters } = this.#parts.view.electorate;
    const { region } = this.#nodeContext.options;
    const ballot = openProposalOf(mark)?.ballot;
    if (ballot === undefined || compareBallots(ballot, mark.promised) !== 0) return [];
    if (majorityOf(set) !== 2 || !isAtLeast(state.header.clusterVersion, 9)) return [];
    return ballot.region === region ? voters.filter((voter) => voter !== region) : [region];
  }

  #replicaOf({ slice }: PositionsRequest): LinkedReplica | null {
    const replica = this.#parts.replicas[this.#nodeContext.slices.idOf(slice) ?? -1];
    return replica?.isLeader === true && linkNumberOf(replica) === slice ? replica : null;
  }
}
