import type { NodeId, ReplicaId } from '@skerry/base';
import { isJoining } from '../group/membership.ts';
import type { Places } from '../placement/places.ts';
import type { MemberRecord } from '../state/members/member-record.ts';
import { count, decoded, encoded } from '../state/encoding/record.ts';
import { admittedKey } from '../store/keys.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

interface Admission {
  readonly replica: ReplicaId;
  /** An index of partition 0 at which all groups had admitted this incarnation. */
  readonly index: number;
}

/**
 * Lets a node that was down while a member was replaced accept the new incarnation (I15). That node still expects the
 * old data directory. Only a leader can update its member list, and the leader may be the new incarnation itself.
 *
 * A node therefore announces in its handshake that it was admitted, once no group relies on its predecessor's log. A
 * node that has merely lost its disk never announces that, and a node that was replaced announces an index that the
 * member list has already passed.
 */
export class Replacements {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly ReplicaContext[];
  readonly #places: Places;
  /** The index of this node's own admission, or null until all groups have admitted it. */
  #ownIndex: number | null;
  /**
   * The peers that were accepted because of their announcement. An entry lasts until a newer member list contradicts
   * it.
   */
  readonly #accepted: Map<NodeId, Admission> = new Map();

  constructor(nodeContext: NodeContext, replicas: readonly ReplicaContext[], places: Places) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#places = places;
    this.#ownIndex = decoded(count, nodeContext.store.get(admittedKey));
  }

  /**
   * Returns the handshake tokens. They include the epoch, because the log indices of different epochs cannot be
   * compared.
   */
  handshakeTokens(): string[] {
    return this.#ownIndex === null ? [] : [`admitted=${this.#nodeContext.epoch.value}.${this.#ownIndex}`];
  }

  tick(members: readonly MemberRecord[]): void {
    const { node, replica } = this.#nodeContext.options;
    if (this.#ownIndex !== null || !isListed(members, node, replica)) return;
    const isAdmittedTo = ({ id, config, state }: ReplicaContext): boolean =>
      !this.#places.isHosted(id)
        ? this.#places.isRemovedFrom(id, node)
        : !isJoining(config) && state.admittedAs(node) === replica;
    if (!this.#replicas.every((one) => !this.#nodeContext.slices.has(one.id) || isAdmittedTo(one))) return;
    this.#ownIndex = this.#applied;
    this.#nodeContext.store.put(admittedKey, encoded(count, this.#ownIndex));
  }

  /** True if the tokens of the peer's handshake show that it has replaced the incarnation that this node knows. */
  accept(
    { node, replica }: { readonly node: NodeId; readonly replica: ReplicaId },
    tokens: ReadonlySet<string>,
    members: readonly MemberRecord[],
  ): boolean {
    const found = [...tokens].map((token) => /^admitted=(\d{1,15})\.(\d{1,15})$/.exec(token)).find(Boolean);
    if (found == null) return false;
    const [epoch, index] = [Number(found[1]), Number(found[2])];
    const isFounded = (this.#replicas[0] as ReplicaContext).state.header.origin !== 0;
    if (isFounded && epoch !== this.#nodeContext.epoch.value) return false;
    const earlier = this.#accepted.get(node);
    if (earlier !== undefined && earlier.index > index) return false;
    if (index <= this.#applied && !isListed(members, node, replica)) return false;
    this.#accepted.set(node, { replica, index });
    return true;
  }

  membersChanged(members: readonly MemberRecord[]): void {
    for (const [node, { replica, index }] of this.#accepted)
      if (index <= this.#applied && !isListed(members, node, replica)) this.#accepted.delete(node);
  }

  /** The incarnation that {@link accept} has accepted, or null if there is none. */
  acceptedAs(node: NodeId): ReplicaId | null {
    return this.#accepted.get(node)?.replica ?? null;
  }

  get #applied(): number {
    return (this.#replicas[0] as ReplicaContext).state.applied;
  }
}

function isListed(members: readonly MemberRecord[], node: NodeId, replica: ReplicaId): boolean {
  return members.some((member) => member.node === node && member.replica === replica);
}
