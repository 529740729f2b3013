import type { NodeId, ReplicaId } from '@skerry/base';
import { rankOf, writerIdForRank } from '../state/splits/slice.ts';
import type { Notice } from '../messages/notice.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { OfflineContext } from './offline-context.ts';

/** How long after its start a node waits for peers that do not respond. It must take quorum-less writes without them. */
const waitMsMax = 500;

/**
 * A node that starts with an older copy of its disk has issued more dots than that disk records. A write that reused one would count
 * as already promoted, and be lost. After each start, the node therefore asks its peers for the last dots that they know of it.
 * If a peer is missing, or other regions may know of more (`state/regions/restarts.ts`), it takes a new writer ID instead.
 */
export class IssuedDots {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly OfflineContext[];
  readonly #members: () => readonly { readonly node: NodeId }[];
  readonly #untilMs: number;
  /** The peers that have responded. */
  readonly #heard: Set<NodeId> = new Set();
  /** The highest sequence number that a peer has reported, by the number of the hash range. */
  readonly #reported: Map<number, number> = new Map();
  readonly #waiting: Set<() => void> = new Set();
  /** True once the node knows all dots of its writer ID. */
  #isKnown = false;

  constructor(
    nodeContext: NodeContext,
    replicas: readonly OfflineContext[],
    members: () => readonly { readonly node: NodeId }[],
  ) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#members = members;
    this.#untilMs = nodeContext.now.monoMs + waitMsMax;
  }

  /** True while quorum-less writes should wait, because the node may yet learn that it can keep its writer ID. */
  get isAwaited(): boolean {
    return this.#nodeContext.now.monoMs < this.#untilMs && !this.#checkKnown();
  }

  /** Call it before a dot is issued. Returns true if the node has taken a new writer ID, whose sequence numbers start again. */
  renewWriterIfUnknown(): boolean {
    if (this.#checkKnown()) return false;
    const { restored, options, now } = this.#nodeContext;
    restored.renewWriter(options.random, now.wallMs);
    this.#reported.clear();
    return (this.#isKnown = true);
  }

  tick(): void {
    if (this.#checkKnown()) for (const run of this.#waiting) run();
  }

  #checkKnown(): boolean {
    if (this.#isKnown) return true;
    const { regionState } = this.#replicas[0] as OfflineContext;
    const isHeard = this.#members().every(
      ({ node }) => node === this.#nodeContext.options.node || this.#heard.has(node),
    );
    const isConfirmed = ({ state: { header } }: OfflineContext): boolean =>
      (header.restarts?.unconfirmed.length ?? 0) === 0 && header.unmerged?.isOwn !== true;
    const isAlone = regionState.otherRegions({ withEvicted: true }).length === 0;
    const isComplete = isAlone || (regionState.doubts.isCleared && this.#replicas.every(isConfirmed));
    return (this.#isKnown = regionState.doubts.isNewDisk || (isHeard && isComplete));
  }

  /** Calls `run` once, when the wait has ended or after `limitMs`. */
  whenKnown(limitMs: number, run: () => void): void {
    const once = (): void => void (this.#waiting.delete(once) && run());
    this.#waiting.add(once);
    this.#nodeContext.at(Math.min(this.#untilMs, this.#nodeContext.now.monoMs + limitMs), once);
  }

  lastReportedIn(sliceNumber: number): number {
    return this.#reported.get(sliceNumber) ?? 0;
  }

  peerUp(node: NodeId): void {
    const { restored } = this.#nodeContext;
    if (!this.#isKnown && !this.#heard.has(node))
      this.#nodeContext.send(node, { kind: 'lastDotsAsk', writer: restored.writer });
  }

  receive(from: NodeId, notice: Extract<Notice, { kind: 'lastDotsAsk' | 'lastDots' }>): void {
    if (notice.kind === 'lastDotsAsk')
      return this.#nodeContext.send(from, { kind: 'lastDots', sequences: this.#lastDotsOf(notice.writer) });
    if (this.#isKnown) return;
    for (const [slice, sequence] of notice.sequences)
      this.#reported.set(slice, Math.max(sequence, this.lastReportedIn(slice)));
    this.#heard.add(from);
    this.tick();
  }

  #lastDotsOf(writer: ReplicaId): Map<number, number> {
    const { slices } = this.#nodeContext;
    const lastDots = new Map<number, number>();
    for (const { id, state, pending } of this.#replicas) {
      const replica = writerIdForRank(writer, rankOf(slices.of(id), slices.roots));
      const { context, takenAway } = state.header;
      const last = Math.max(context.lastOf(replica), takenAway.lastOf(replica), pending.lastOf(replica));
      if (last > 0) lastDots.set(slices.numberOf(id), last);
    }
    return lastDots;
  }
}
