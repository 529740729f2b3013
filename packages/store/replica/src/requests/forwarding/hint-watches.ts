import type { PartitionId } from '@skerry/base';
import { noProgress, type WatchEvent, type WholeProgress } from '@skerry/api';
import type { WatchOperation } from '../../watch/feed-watcher.ts';
import type { NodeContext } from '../../node/node-context.ts';
import type { SentSubRequest, SubRequests } from './sub-requests.ts';

interface Context {
  readonly nodeContext: NodeContext;
  readonly subRequests: SubRequests;
}

/**
 * While no replica of a partition is reachable, a local read returns the pending writes that this node stores for it; see
 * `HintedHandoff`. This class follows those writes for a local watch. Only a replica can tell how they were settled.
 */
export class HintWatches {
  readonly #context: Context;
  readonly #operation: WatchOperation;
  readonly #onEvents: (events: readonly WatchEvent[], whole: WholeProgress) => void;
  readonly #open: Map<PartitionId, SentSubRequest> = new Map();

  constructor(
    context: Context,
    operation: WatchOperation,
    onEvents: (events: readonly WatchEvent[], whole: WholeProgress) => void,
  ) {
    this.#context = context;
    const whole = operation.whole && { whole: { ...operation.whole, sync: false, seen: [] } };
    this.#operation = { ...operation, ...whole, cursor: null, pendingKeys: [] };
    this.#onEvents = onEvents;
  }

  start(partition: PartitionId): void {
    if (this.#open.has(partition)) return;
    const sent = this.#context.subRequests.send({
      to: this.#context.nodeContext.options.node,
      partitions: [partition],
      request: { operation: this.#operation, timeoutMs: null },
      isHinted: true,
      onAnswer: (answer) => {
        if (answer.kind !== 'watch') return this.stop([partition]);
        const events = answer.events.filter(({ pending }) => pending);
        const spans = [{ count: events.length, partition, txns: [] }];
        if (events.length > 0) this.#onEvents(events, { ...noProgress, spans });
        if (answer.more === true || answer.reset === 'more') sent.ready();
      },
      onEnd: () => this.stop([partition]),
    });
    this.#open.set(partition, sent);
  }

  stop(partitions: readonly PartitionId[] = [...this.#open.keys()]): void {
    for (const partition of partitions) {
      this.#open.get(partition)?.cancel();
      this.#open.delete(partition);
    }
  }
}
