import type { NodeId } from '@skerry/base';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { encoded, decoded } from '../encoding/record.ts';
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
    const existing = this.find(member.node);
    if (existing === null || (existing.replica !== null && existing.replica !== member.replica)) return false;
    // If the operator specified this incarnation, `announced` stays false. It may replace an incarnation that never
    // announced itself, which must still be removed from every Raft group, however soon the new one appears.
    const announced = existing.replica === null || existing.announced;
    return this.#put(existing, { ...member, learner: existing.learner, announced });
  }

  set(member: MemberRecord): boolean {
    const existing = this.find(member.node);
    const replica = member.replica ?? existing?.replica ?? null;
    return this.#put(existing, {
      ...member,
      replica,
      announced: existing !== null && existing.announced && existing.replica === replica,
    });
  }

  remove(node: NodeId): boolean {
    if (this.find(node) === null) return false;
    this.#store.deferDelete(this.#keys.member(node));
    return true;
  }

  #put(existing: MemberRecord | null, member: MemberRecord): boolean {
    if (
      existing !== null &&
      (Object.keys(member) as (keyof MemberRecord)[]).every((field) => existing[field] === member[field])
    )
      return false;
    this.#store.defer(this.#keys.member(member.node), encoded(memberLayout, member));
    return true;
  }
}
