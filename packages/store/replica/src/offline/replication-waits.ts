import type { NodeId } from '@skerry/base';
import { dotToText, type Dot } from '@skerry/crdt';
import type { OfflineContext } from './offline-context.ts';
import type { HeldWrite } from './pending.ts';

export interface ReplicationWait {
  /** The option `w`. */
  readonly copies: number;
  readonly run: () => void;
  readonly isOpen: () => boolean;
}

interface AwaitedWrite {
  readonly dot: Dot;
  /** The pending write, or null if it was already committed when its retry arrived. */
  readonly held: HeldWrite | null;
  /** The nodes that have confirmed it since the wait began, and this node. */
  readonly confirmed: Set<NodeId>;
  waits: ReplicationWait[];
}

const askEveryMs = 50;
const dotsAskedMax = 4_096;

/**
 * Quorum-less writes whose callers wait for `w` replicas. A replica counts once its local reads show the write, also after a restart.
 * Hint nodes do not count, and neither does the commit, because a read of the other replicas could then miss the write.
 */
export class ReplicationWaits {
  /** The awaited writes that are still pending. `Promotions` pushes them to the replicas. */
  readonly pending: Set<HeldWrite> = new Set();
  readonly #replica: OfflineContext;
  readonly #byDot: Map<string, AwaitedWrite> = new Map();
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(replica: OfflineContext) {
    this.#replica = replica;
  }

  get count(): number {
    return this.#byDot.size;
  }

  /** The write must be durable on this node. */
  add(dot: Dot, held: HeldWrite | null, wait: ReplicationWait): void {
    const name = dotToText(dot);
    const write = this.#byDot.get(name) ?? { dot, held, confirmed: new Set<NodeId>(), waits: [] };
    this.#byDot.set(name, write);
    write.confirmed.add(this.#replica.nodeContext.options.node);
    write.waits.push(wait);
    if (held?.released === false) this.pending.add(held);
    this.#runSatisfied(write, this.#replica.replicas());
  }

  confirm(from: NodeId, dots: readonly Dot[]): void {
    if (this.#byDot.size === 0) return;
    const replicas = this.#replica.replicas();
    for (const dot of dots) {
      const write = this.#byDot.get(dotToText(dot));
      write?.confirmed.add(from);
      if (write !== undefined) this.#runSatisfied(write, replicas);
    }
  }

  /** Committed writes reach the other replicas through the log, so this node asks them which ones they have applied. */
  tick(): void {
    const { nodeContext, id } = this.#replica;
    if (this.#byDot.size === 0 || nodeContext.now.monoMs - this.#askedMs < askEveryMs) return;
    this.#askedMs = nodeContext.now.monoMs;
    const replicas = this.#replica.replicas();
    // The replicas may have changed, and callers may have left.
    for (const write of this.#byDot.values()) this.#runSatisfied(write, replicas);
    const committed = [...this.#byDot.values()].filter(({ held }) => held?.released !== false);
    for (const node of replicas.filter((one) => nodeContext.connected.has(one))) {
      const dots = committed.flatMap((write) => (isStoredAt(write, node) ? [] : [write.dot])).slice(0, dotsAskedMax);
      if (dots.length > 0) nodeContext.send(node, { kind: 'settledAsk', partition: id, dots });
    }
  }

  #runSatisfied(write: AwaitedWrite, replicas: readonly NodeId[]): void {
    const count = replicas.filter((node) => isStoredAt(write, node)).length;
    const isMet = ({ copies }: ReplicationWait): boolean => count > 0 && count >= Math.min(copies, replicas.length);
    const met = write.waits.filter(isMet);
    write.waits = write.waits.filter((wait) => !isMet(wait) && wait.isOpen());
    if (write.waits.length === 0) {
      this.#byDot.delete(dotToText(write.dot));
      if (write.held !== null) this.pending.delete(write.held);
    }
    for (const { run } of met) run();
  }
}

function isStoredAt({ held, confirmed }: AwaitedWrite, node: NodeId): boolean {
  return confirmed.has(node) || held?.isHeldBy(node) === true;
}
