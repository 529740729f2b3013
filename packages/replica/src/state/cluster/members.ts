import type { NodeId } from '@skerry/base';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { encoded, decoded } from '../record.ts';
import { memberLayout, type MemberRecord } from './member-record.ts';

/**
 * The desired members of the region, with their incarnations and addresses. Partition 0 stores the list, and the leader
 * of each partition changes its Raft group to match.
 */
export class Members {
  readonly #keys: StateKeys;
  readonly #store: StagedStore;

  constructor(keys: StateKeys, store: StagedStore) {
    this.#keys = keys;
    this.#store = store;
  }

  all(): MemberRecord[] {
    return Array.from(this.#store.scan(this.#keys.range('n')), ({ value }) => decoded(memberLayout, value));
  }

  find(node: NodeId): MemberRecord | null {
    return decoded(memberLayout, this.#store.get(this.#keys.member(node)));
  }

  /**
   * Records a member's own incarnation and addresses, and returns true if anything changed. A different incarnation
   * never replaces a recorded one, so a node that lost its data directory cannot rejoin by announcing itself.
   */
  announce(member: MemberRecord): boolean {
    const known = this.find(member.node);
    if (known === null || (known.replica !== null && known.replica !== member.replica)) return false;
    // If the operator specified this incarnation, `announced` stays false. It may replace an incarnation that never
    // announced itself, which must still be removed from every Raft group, however soon the new one appears.
    const announced = known.replica === null || known.announced;
    return this.#put(known, { ...member, learner: known.learner, announced });
  }

  set(member: MemberRecord): boolean {
    const known = this.find(member.node);
    const replica = member.replica ?? known?.replica ?? null;
    return this.#put(known, {
      ...member,
      replica,
      announced: known !== null && known.announced && known.replica === replica,
    });
  }

  remove(node: NodeId): boolean {
    if (this.find(node) === null) return false;
    this.#store.deferDelete(this.#keys.member(node));
    return true;
  }

  #put(known: MemberRecord | null, member: MemberRecord): boolean {
    if (
      known !== null &&
      (Object.keys(member) as (keyof MemberRecord)[]).every((field) => known[field] === member[field])
    )
      return false;
    this.#store.defer(this.#keys.member(member.node), encoded(memberLayout, member));
    return true;
  }
}
