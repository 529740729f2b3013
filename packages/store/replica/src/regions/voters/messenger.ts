import { partitionId, type NodeId, type PartitionId, type RegionId } from '@skerry/base';
import type { Places } from '../../placement/places.ts';
import { encodeLinkFrame, partitionOfFrame, tryDecodeLinkFrame, type VoterMessage } from '../frames/link-message.ts';
import type { NodeContext } from '../../node/node-context.ts';
import type { LinkedReplica } from '../region-links.ts';

type HostedReplicas = { readonly replicas: readonly LinkedReplica[]; readonly places: Places };

/** A message with its sender, and the number of the hash range that it is about (see `numberOf`). */
export interface Delivery<Message extends VoterMessage = VoterMessage> {
  readonly from: RegionId;
  readonly slice: PartitionId;
  readonly message: Message;
}

export type Acceptance = Delivery<Extract<VoterMessage, { kind: 'accepted' }>>;

/**
 * Carries voter messages to the node that needs them, in this region or another: a request or an acceptance to the partition's leader, a
 * report to the node that requested it, and a voter record to every node. Messages may be lost.
 */
export class VoterMessenger {
  readonly #nodeContext: NodeContext;
  readonly #hosted: HostedReplicas;
  readonly #deliver: (delivery: Delivery) => void;
  #malformedCount = 0;

  constructor(nodeContext: NodeContext, hosted: HostedReplicas, deliver: (delivery: Delivery) => void) {
    this.#nodeContext = nodeContext;
    this.#hosted = hosted;
    this.#deliver = deliver;
  }

  get malformedCount(): number {
    return this.#malformedCount;
  }

  send(to: RegionId, slice: PartitionId, message: VoterMessage): void {
    if (to === this.#nodeContext.options.region) this.#route({ from: to, slice, message });
    else if (this.#isLinked(to)) this.#nodeContext.link.send(to, encodeLinkFrame(slice, message));
  }

  /**
   * Handles a frame from region `from`. `isRelayed` means that another node of this region has already chosen this node
   * as the recipient.
   */
  receive(from: RegionId, frame: Uint8Array, isRelayed: boolean): void {
    if (!this.#isLinked(from)) return;
    const message = tryDecodeLinkFrame(frame) as VoterMessage | null;
    if (message === null) return void this.#malformedCount++;
    const delivery = { from, slice: partitionOfFrame(frame) as PartitionId, message };
    if (isRelayed) this.#deliver(delivery);
    else this.#route(delivery);
  }

  #isLinked(region: RegionId): boolean {
    return (
      this.#nodeContext.regionVersions.isLinked(region) && !this.#hosted.replicas.some(({ links }) => links.awaitsFloor)
    );
  }

  #route(delivery: Delivery): void {
    const { options, connected } = this.#nodeContext;
    for (const node of this.#recipients(delivery)) {
      if (node === options.node) this.#deliver(delivery);
      else if (connected.has(node)) {
        const { from: region, slice, message } = delivery;
        const frame = encodeLinkFrame(slice, message);
        this.#nodeContext.send(node, { kind: 'relay', partition: partitionId(0), region, frame, note: true });
      }
    }
  }

  #recipients({ slice, message }: Delivery): readonly NodeId[] {
    const { slices, options, connected } = this.#nodeContext;
    if (message.kind === 'voters') return [options.node, ...connected];
    if (message.kind === 'positions') return [message.node];
    const id = slices.idOf(slice);
    const leader = id === null ? null : this.#hosted.places.leaderOf(id);
    return leader === null ? [] : [leader];
  }
}
