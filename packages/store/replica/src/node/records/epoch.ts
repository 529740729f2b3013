import { ByteReader, ByteWriter, type NodeId, type ReplicaId } from '@skerry/base';
import { epochKey } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import type { PeerMessage } from '../../messages/peer-message.ts';
import type { Now, CoreOptions } from '../core-api.ts';

interface EpochHost {
  readonly options: CoreOptions;
  readonly store: StagedStore;
  readonly now: Now;
  readonly connected: ReadonlySet<NodeId>;
  send(to: NodeId, message: PeerMessage): void;
}

/** The first epoch of a region is below this number, and so below the times that recoveries use. */
const firstEpochEnd = 2 ** 40;

/**
 * Identifies the region's history. A region that is created again or recovered reuses log indices, so a watch cursor is valid only in
 * the epoch that issued it (I16). The founders or the recovering node start an epoch, and all members adopt the highest one.
 */
export class Epoch {
  /** 0 if the epoch is not known yet, or if an earlier release created the region and it was never recovered. */
  value: number;
  readonly #nodeContext: EpochHost;
  #members: readonly { readonly node: NodeId }[] = [];

  constructor(nodeContext: EpochHost) {
    this.#nodeContext = nodeContext;
    const stored = nodeContext.store.get(epochKey);
    this.value = stored === undefined ? 0 : new ByteReader(stored).varint();
    const { isSoleVoter, isNewRegion, restoredAs } = nodeContext.options;
    if (isSoleVoter === true || isNewRegion === true || restoredAs !== undefined) this.begin();
  }

  /**
   * Called when this node applies the region's first entry, which sets the origin of its log. All founders derive the
   * same epoch from that origin.
   */
  onRegionFounded(origin: ReplicaId): void {
    this.adopt(1 + (origin % firstEpochEnd));
  }

  /** Starts a new epoch. It is based on the time, so that two restores of the same backup get different epochs. */
  begin(): void {
    this.adopt(Math.max(this.value + 1, Math.floor(this.#nodeContext.now.wallMs)));
  }

  adopt(value: number): void {
    if (value <= this.value) return;
    this.value = value;
    this.#nodeContext.store.put(epochKey, new ByteWriter().varint(value).finish());
    this.announce();
  }

  /** Sends the epoch only to members, because a node that a recovery has removed can still hold the lost history. */
  announce(members: readonly { readonly node: NodeId }[] = this.#members): void {
    this.#members = members;
    if (this.value === 0) return;
    for (const { node } of members)
      if (this.#nodeContext.connected.has(node)) this.#nodeContext.send(node, { kind: 'epoch', epoch: this.value });
  }
}
