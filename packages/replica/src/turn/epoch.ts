import { ByteReader, ByteWriter, type NodeId } from '@skerry/base';
import { epochKey } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';
import type { PeerMessage } from './peer-message.ts';
import type { Now, ReplicaOptions } from './replica-api.ts';

interface EpochHost {
  readonly options: ReplicaOptions;
  readonly store: StagedStore;
  readonly now: Now;
  readonly connected: ReadonlySet<NodeId>;
  send(to: NodeId, message: PeerMessage): void;
}

/**
 * Identifies the region's history. A disaster recovery discards log entries and then reuses their indices, so a watch cursor is valid only
 * in the epoch that issued it (I16). The recovering node starts a new epoch, and all members adopt the highest one.
 */
export class Epoch {
  /** 0: the region was never recovered. */
  value: number;
  readonly #turn: EpochHost;
  #members: readonly { readonly node: NodeId }[] = [];

  constructor(turn: EpochHost) {
    this.#turn = turn;
    const stored = turn.store.get(epochKey);
    this.value = stored === undefined ? 0 : new ByteReader(stored).varint();
    const { isSoleVoter, isNewRegion, restoredAs } = turn.options;
    if (isSoleVoter === true || isNewRegion === true || restoredAs !== undefined) this.begin();
  }

  /** The time keeps two restores of the same backup apart. */
  begin(): void {
    this.adopt(Math.max(this.value + 1, Math.floor(this.#turn.now.wallMs)));
  }

  adopt(value: number): void {
    if (value <= this.value) return;
    this.value = value;
    this.#turn.store.put(epochKey, new ByteWriter().varint(value).finish());
    this.announce();
  }

  /** Only members are told, because a node that a recovery has removed can still hold the lost history. */
  announce(members: readonly { readonly node: NodeId }[] = this.#members): void {
    this.#members = members;
    if (this.value === 0) return;
    for (const { node } of members)
      if (this.#turn.connected.has(node)) this.#turn.send(node, { kind: 'epoch', epoch: this.value });
  }
}
