import { ByteReader, ByteWriter, equalBytes, SeededRandom, type NodeId } from '@skerry/base';
import { factBytesMax, factNamesMax, type Fact, type GossipMessage } from '../../messages/gossip-message.ts';
import { Swim } from './swim.ts';

import { readNode } from '../../state/encoding/fields.ts';
import type { MemberRecord } from '../../state/members/member-record.ts';
import { groupsLayout, type GroupMembership } from '../../messages/placement-message.ts';
import type { NodeContext } from '../../node/node-context.ts';
import type { Places } from '../places.ts';

/**
 * The versions of a term's facts start at the term times this number, as in every release, so a new leader's facts win.
 * A term with more changes continues into the versions of the next terms, whose leaders then start above it.
 */
const versionsPerTerm = 65_536;

/**
 * Runs gossip in a region with more members than the replication factor. Most nodes there share no group except
 * partition 0, and so exchange no heartbeats. Gossip detects dead nodes, and carries the leaders' group reports around
 * broken links.
 */
export class GossipMembership {
  readonly #nodeContext: NodeContext;
  readonly #places: Places;
  readonly #onChange: () => void;
  readonly #dead: Set<NodeId> = new Set();
  #swim: Swim | null = null;
  #members: readonly MemberRecord[] = [];
  /** By partition, the fact with the highest version that this node knows, and the term of its report. */
  readonly #latest: Map<number, Fact & { readonly term: number }> = new Map();
  /** The groups that this node led when it last reported. */
  #led: readonly GroupMembership[] = [];

  /** `onChange` is called when a member dies or recovers, or a leader changes. */
  constructor(nodeContext: NodeContext, places: Places, onChange: () => void) {
    this.#nodeContext = nodeContext;
    this.#places = places;
    this.#onChange = onChange;
  }

  /** The number of ticks until gossip has work. */
  idleTicks(): number {
    const { now, options } = this.#nodeContext;
    return Math.max(
      1,
      Math.ceil(((this.#swim?.nextDueMs ?? Number.POSITIVE_INFINITY) - now.monoMs) / options.timing.tickMs),
    );
  }

  tick(members: readonly MemberRecord[]): void {
    const nodeContext = this.#nodeContext;
    const replicationFactor = this.#places.table?.copies ?? Number.POSITIVE_INFINITY;
    if (members.length <= replicationFactor) {
      this.#swim = nodeContext.dead = null;
      return;
    }
    if (this.#swim === null) this.#begin();
    const swim = this.#swim as Swim;
    if (members !== this.#members) {
      this.#members = members;
      swim.setMembers(
        members.map(({ node }) => node),
        nodeContext.now.monoMs,
      );
      for (const node of this.#dead) if (members.every((member) => member.node !== node)) this.#dead.delete(node);
    }
    swim.setRoundTrip(nodeContext.roundTrips.slowestMs);
    swim.tick(nodeContext.now.monoMs);
  }

  receive(from: NodeId, message: GossipMessage): void {
    this.#swim?.receive(from, message, this.#nodeContext.now.monoMs);
  }

  /** Spreads the reports of the groups that this node leads. It is called when any of them changes. */
  spreadReports(groups: readonly GroupMembership[]): void {
    this.#led = groups;
    for (const group of groups) this.#spread(group);
  }

  #spread(group: GroupMembership): void {
    const { partition: name, term } = group;
    const latest = this.#latest.get(name);
    if (this.#swim === null || name >= factNamesMax || (latest !== undefined && latest.term > term)) return;
    const writer = new ByteWriter(128).text(this.#nodeContext.options.node);
    groupsLayout.write(writer, [group]);
    const bytes = writer.finish();
    if (bytes.length > factBytesMax) return;
    const next = latest === undefined ? 0 : latest.version + Number(!equalBytes(latest.bytes, bytes));
    const fact = { name, version: Math.max(term * versionsPerTerm, next), bytes };
    this.#latest.set(name, { ...fact, term });
    this.#swim.spread(fact);
  }

  #begin(): void {
    const nodeContext = this.#nodeContext;
    const { node, replica } = nodeContext.options;
    this.#dead.clear();
    this.#members = [];
    nodeContext.dead = this.#dead;
    this.#swim = new Swim({
      self: node,
      random: new SeededRandom(replica + Math.floor(nodeContext.now.wallMs)),
      send: (to, message) => nodeContext.send(to, { kind: 'gossip', message }),
      onChange: (member, health) => {
        if (this.#dead.has(member) === (health === 'dead')) return;
        if (!this.#dead.delete(member)) this.#dead.add(member);
        this.#onChange();
      },
      onFact: (fact) => this.#receiveFact(fact),
    });
  }

  /** Applies a group report, unless its leader is connected, because direct reports arrive sooner. */
  #receiveFact(fact: Fact): void {
    const reader = new ByteReader(fact.bytes);
    const leader = readNode(reader);
    const groups = groupsLayout.read(reader);
    const term = groups[0]?.term ?? 0;
    if (fact.version > (this.#latest.get(fact.name)?.version ?? -1)) this.#latest.set(fact.name, { ...fact, term });
    // The report of an earlier term has displaced this node's, which therefore needs a higher version.
    for (const group of this.#led) if (group.partition === fact.name && group.term > term) this.#spread(group);
    const { connected, options } = this.#nodeContext;
    if (leader === options.node || connected.has(leader)) return;
    if (this.#places.receiveReports(leader, groups)) this.#onChange();
  }
}
