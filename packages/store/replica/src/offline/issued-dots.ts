import type { NodeId, ReplicaId } from '@skerry/base';
import { rankOf, writerIdForRank } from '../state/splits/slice.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { OfflineContext } from './offline-context.ts';

/** How long after its start a node waits for peers that do not respond. It must take quorum-less writes without them. */
const waitMsMax = 500;

/**
 * A node that starts with an older copy of its disk has issued more dots than that disk records. A write that reused one would count
 * as already promoted, and be lost. After each start, the node therefore asks its peers for the last dots that they know of it.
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
  #isAwaited = true;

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

  /** True while quorum-less writes should wait for the response of some peer. */
  get isAwaited(): boolean {
    const { now, options } = this.#nodeContext;
    this.#isAwaited &&=
      now.monoMs < this.#untilMs && this.#members().some(({ node }) => node !== options.node && !this.#heard.has(node));
    return this.#isAwaited;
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
    if (!this.#heard.has(node)) this.#nodeContext.send(node, { kind: 'lastDotsAsk', writer: restored.writer });
  }

  onRequest(from: NodeId, writer: ReplicaId): void {
    this.#nodeContext.send(from, { kind: 'lastDots', sequences: this.#lastDotsOf(writer) });
  }

  onResponse(from: NodeId, lastDots: ReadonlyMap<number, number>): void {
    for (const [slice, sequence] of lastDots) this.#reported.set(slice, Math.max(sequence, this.lastReportedIn(slice)));
    this.#onHeard(from);
  }

  #onHeard(node: NodeId): void {
    this.#heard.add(node);
    if (!this.isAwaited) for (const run of this.#waiting) run();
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
