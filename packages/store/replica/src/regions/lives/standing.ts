import type { NodeId, ReplicaId } from '@skerry/base';
import { count, decoded, encoded } from '../../state/encoding/record.ts';
import { standingKey } from '../../store/keys.ts';
import type { NodeContext } from '../../node/node-context.ts';
import type { Introduction } from './introduction.ts';

/**
 * Whether this region was removed from its cluster. Each node stores that itself and passes it to its peers, because a removed region
 * need not have a quorum.
 *
 * The value is twice the latest removal counter of the region's name, plus 1 if this life was ended then. The highest value wins, so
 * a region that has not heard of a removal or of a later `region add` changes nothing.
 */
export class Standing {
  readonly #nodeContext: NodeContext;
  #value: number;

  constructor(nodeContext: NodeContext) {
    this.#nodeContext = nodeContext;
    this.#value = decoded(count, nodeContext.store.get(standingKey)) ?? 0;
  }

  get isRemoved(): boolean {
    return this.#value % 2 === 1;
  }

  /** Takes the word of a related region. `own` is this region's life. */
  learn({ generation = 0, removedLives = [], admitted }: Introduction, own: ReplicaId): void {
    if (removedLives.includes(own)) this.raise(2 * generation + 1);
    else if (generation % 2 === 0 && (!this.isRemoved || admitted === own)) this.raise(2 * generation);
  }

  raise(value: number): void {
    if (value <= this.#value || !Number.isSafeInteger(value)) return;
    this.#value = value;
    this.#nodeContext.store.put(standingKey, encoded(count, value));
    for (const node of this.#nodeContext.connected) this.sendTo(node);
  }

  sendTo(node: NodeId): void {
    if (this.#value > 0) this.#nodeContext.send(node, { kind: 'standing', standing: this.#value });
  }
}
