/**
 * Failure detection by gossip: SWIM (Das, Gupta, Motivala 2002). It differs from the paper in three ways.
 *
 * 1. Every second probe goes to the *successor*, the next live node by name. With random probes only, one dead
 *    node in 150 stays unprobed for five periods. Its predecessor probes it within two.
 * 2. Each node that learns of an update also pushes it immediately to its successor and two other nodes, so the
 *    protocol period can be long.
 * 3. Only suspicion spreads, never death. A node declares a suspect dead when its own pings bring no refutation.
 *    A paused or partitioned node can thus make other nodes suspect a healthy node, but not declare it dead.
 *
 * Each timeout starts when its message is sent, so a pause of this process expires at most one timeout in a sequence.
 */
import { assert, randomInt, randomShuffle, unreachable, type NodeId, type Random } from '@skerry/base';
import {
  claimsMax,
  factBytesMax,
  factNamesMax,
  incarnationMax,
  type HealthClaim,
  type Fact,
  type GossipMessage,
  type Purpose,
} from '../../messages/gossip-message.ts';
import { FactStore, nameAfter, DisseminationQueue } from './dissemination.ts';

export type Health = 'alive' | 'suspect' | 'dead';

/** Without message loss, a single failure is detected within `suspectPings` + 4 periods, plus the time of one push. */
export interface SwimTiming {
  /** The interval between probes, and between pings to a suspect. */
  readonly periodMs: number;
  /** How long to wait for an ack before probing indirectly. The indirect probe gets the rest of the period. */
  readonly ackTimeoutMs: number;
  /** The number of pings without a response after which a suspect is declared dead. */
  readonly suspectPings: number;
  /** The minimum interval between pushes. Updates accumulate in between. */
  readonly pushGapMs: number;
}

export const defaultSwimTiming: SwimTiming = { periodMs: 250, ackTimeoutMs: 100, suspectPings: 3, pushGapMs: 20 };

/** Callbacks run inside `tick` and `receive`. They may call `healthOf` and `spread`, and no other method. */
export interface SwimOptions {
  readonly self: NodeId;
  readonly random: Random;
  readonly timing?: SwimTiming;
  /** Sends a message, which may be lost, duplicated or reordered. It is also used to respond to non-members. */
  readonly send: (to: NodeId, message: GossipMessage) => void;
  /** Called when a member's health changes, but not when a member is added or removed. */
  readonly onChange: (node: NodeId, health: Health) => void;
  /** Called when a newer version of a fact arrives from another node. */
  readonly onFact: (fact: Fact) => void;
}

interface Member {
  readonly node: NodeId;
  /** The highest known incarnation. Only the member itself increments it. */
  incarnation: number;
  health: Health;
}

/** At `dueMs` the suspect is pinged again, or is declared dead if no pings are left. */
interface Suspicion {
  dueMs: number;
  pingsLeft: number;
}

/** At `dueMs` an indirect probe starts. If it has already started (`isIndirect`), the target becomes suspect. */
interface Probe {
  readonly target: Member;
  readonly sequence: number;
  dueMs: number;
  isIndirect: boolean;
}

/** The number of nodes that relay an indirect probe: the paper's k. */
const indirectProbeCount = 3;
const pushCount = 3;
/** Each message reports up to this many suspect or dead members in rotation, for nodes that missed the update. */
const suspectClaimsMax = 4;
/** Two further claims are reserved for the sender and the receiver. */
const claimUpdatesMax = claimsMax - suspectClaimsMax - 2;
/** A ping whose ack completes no probe, because probe sequence numbers start at 1. */
const plainPing: Purpose = { kind: 'ping', sequence: 0, origin: null };

/** One node's view of which members are alive. All times come from a monotonic clock. */
export class Swim {
  readonly #options: SwimOptions;
  #timing: SwimTiming;
  /** All other members in ring order: sorted by name, starting after this node. */
  #members = new Map<NodeId, Member>();
  /** Has an entry for exactly the members that are suspect. */
  readonly #suspicions = new Map<Member, Suspicion>();
  /** Higher than every incarnation in which this node is known to be suspected. */
  #incarnation = 0;
  /** True if the incarnation has risen since the last push. */
  #refuted = false;
  /** The members that this round-robin pass has not probed yet. */
  #round: Member[] = [];
  #probe: Probe | null = null;
  /**
   * The sequence number of the last period. It starts at a random value, so that an ack for a ping from before a
   * restart completes no probe.
   */
  #sequence: number;
  #periodDueMs = Infinity;
  #pushAllowedMs = 0;
  /** Health updates to disseminate, for current members only. */
  readonly #updates = new DisseminationQueue<Member>();
  readonly #facts = new FactStore();
  /** The fact name from which this node requests the next rotation. */
  #cursor = 0;
  /** The number of rotating claims about suspect or dead members sent so far, which selects the next one. */
  #suspectClaimsSent = 0;

  constructor(options: SwimOptions) {
    this.#options = options;
    this.#timing = options.timing ?? defaultSwimTiming;
    const { ackTimeoutMs, periodMs } = this.#timing;
    assert(ackTimeoutMs > 0 && ackTimeoutMs < periodMs, 'helpers need a part of the period', { ...this.#timing });
    this.#sequence = options.random.uint32();
  }

  /**
   * The next time at which `tick` has work. It may be in the past, and is Infinity without other members. Any call may
   * change it.
   */
  get nextDueMs(): number {
    if (this.#members.size === 0) return Infinity;
    let dueMs = this.#probe?.dueMs ?? this.#periodDueMs;
    for (const suspicion of this.#suspicions.values()) dueMs = Math.min(dueMs, suspicion.dueMs);
    return this.#hasFresh ? Math.min(dueMs, this.#pushAllowedMs) : dueMs;
  }

  /** Reports this node as alive, and a non-member as dead. */
  healthOf(node: NodeId): Health {
    return node === this.#options.self ? 'alive' : (this.#members.get(node)?.health ?? 'dead');
  }

  /** New members start as alive. `nodes` may include this node. */
  setMembers(nodes: Iterable<NodeId>, nowMs: number): void {
    const { self, random } = this.#options;
    const sorted = [...nodes].sort();
    const ring = [...sorted.filter((node) => node > self), ...sorted.filter((node) => node < self)];
    const before = this.#members;
    this.#members = new Map(ring.map((node) => [node, before.get(node) ?? { node, incarnation: 0, health: 'alive' }]));
    for (const member of before.values()) {
      if (this.#members.has(member.node)) continue;
      this.#suspicions.delete(member);
      this.#updates.delete(member);
      this.#round = this.#round.filter((other) => other !== member);
      if (this.#probe?.target === member) this.#probe = null;
    }
    if (before.size === 0) this.#periodDueMs = nowMs + randomInt(random, 0, this.#timing.periodMs);
  }

  /** Stretches the period until it covers an indirect probe, which takes two round trips. */
  setRoundTrip(ms: number): void {
    const timing = this.#options.timing ?? defaultSwimTiming;
    const factor = Math.max(1, (2 * ms) / timing.periodMs);
    this.#timing = { ...timing, periodMs: factor * timing.periodMs, ackTimeoutMs: factor * timing.ackTimeoutMs };
  }

  /** Spreads `fact` to all nodes, starting in the next tick, unless the same or a higher version is already known. */
  spread(fact: Fact): void {
    const { name, version, bytes } = fact;
    assert(Number.isInteger(name) && name >= 0 && name < factNamesMax, 'not the name of a fact', { name });
    assert(Number.isSafeInteger(version) && version >= 0, 'not the version of a fact', { name, version });
    assert(bytes.length <= factBytesMax, 'a fact is too large', { name, bytes: bytes.length });
    this.#facts.learn(fact, this.#piggybackCount);
  }

  tick(nowMs: number): void {
    if (nowMs < this.nextDueMs) return;
    if (this.#probe !== null && nowMs >= this.#probe.dueMs) this.#escalate(this.#probe, nowMs);
    if (this.#probe === null && nowMs >= this.#periodDueMs) this.#beginPeriod(nowMs);
    for (const [member, suspicion] of this.#suspicions) {
      if (nowMs < suspicion.dueMs) continue;
      suspicion.dueMs = nowMs + this.#timing.periodMs;
      if (suspicion.pingsLeft-- > 0) this.#sendWithPiggyback(member.node, plainPing);
      else this.#setHealth(member, 'dead', nowMs);
    }
    if (this.#hasFresh && nowMs >= this.#pushAllowedMs) this.#push(nowMs);
  }

  /** `from` need not be a member, because this node's member list may be stale. */
  receive(from: NodeId, message: GossipMessage, nowMs: number): void {
    const { purpose, cursor, rotation } = message;
    for (const claim of message.claims) this.#mergeClaim(claim, nowMs);
    this.#learn(message.facts);
    const wasBehind = this.#learn(rotation);
    switch (purpose.kind) {
      case 'ping':
        return this.#sendWithPiggyback(from, { ...purpose, kind: 'ack' }, cursor);
      case 'pingRequest':
        if (!this.#members.has(purpose.target)) return;
        return this.#sendWithPiggyback(purpose.target, { kind: 'ping', sequence: purpose.sequence, origin: from });
      case 'ack': {
        if (purpose.origin !== null) return this.#sendWithPiggyback(purpose.origin, { ...purpose, origin: null });
        if (purpose.sequence === this.#probe?.sequence) this.#probe = null;
        const last = rotation.at(-1);
        if (last === undefined || cursor !== this.#cursor) return;
        this.#cursor = nameAfter(last);
        // A node that missed these facts has probably missed the next ones too, so request them immediately.
        if (wasBehind) this.#sendWithPiggyback(from, plainPing);
        return;
      }
      case 'news':
        return;
      default:
        return unreachable(purpose);
    }
  }

  get #hasFresh(): boolean {
    return this.#refuted || this.#updates.hasFresh || this.#facts.hasFresh;
  }

  /** The number of messages on which an update is piggybacked: the paper's λ log n. */
  get #piggybackCount(): number {
    return Math.ceil(Math.log2(this.#members.size + 2));
  }

  #aliveMembers(): Member[] {
    return [...this.#members.values()].filter(({ health }) => health === 'alive');
  }

  /**
   * Dead members stay in the round robin (section 4.3), so that both sides find each other after a network partition
   * heals.
   */
  #beginPeriod(nowMs: number): void {
    this.#periodDueMs = nowMs + this.#timing.periodMs;
    const sequence = ++this.#sequence;
    if (this.#round.length === 0) this.#round = randomShuffle(this.#options.random, [...this.#members.values()]);
    const target = (sequence % 2 === 0 ? this.#aliveMembers()[0] : undefined) ?? this.#round.pop();
    if (target === undefined) return;
    if (target.health === 'alive') {
      this.#probe = { target, sequence, dueMs: nowMs + this.#timing.ackTimeoutMs, isIndirect: false };
    }
    this.#sendWithPiggyback(target.node, { kind: 'ping', sequence, origin: null });
  }

  #escalate(probe: Probe, nowMs: number): void {
    const { target, sequence } = probe;
    if (probe.isIndirect) {
      this.#probe = null;
      if (target.health !== 'alive') return;
      this.#mergeClaim({ ...claimOf(target), suspected: true }, nowMs);
      return this.#sendWithPiggyback(target.node, plainPing);
    }
    probe.isIndirect = true;
    probe.dueMs = nowMs + this.#timing.periodMs - this.#timing.ackTimeoutMs;
    const others = this.#aliveMembers().filter((member) => member !== target);
    for (const { node } of randomShuffle(this.#options.random, others).slice(0, indirectProbeCount)) {
      this.#sendWithPiggyback(node, { kind: 'pingRequest', sequence, target: target.node });
    }
  }

  /** Merges a claim about a member by the rules of section 4.2. */
  #mergeClaim(claim: HealthClaim, nowMs: number): void {
    if (claim.node === this.#options.self) return this.#refute(claim);
    const member = this.#members.get(claim.node);
    if (member === undefined) return;
    const known = claimOf(member);
    const order = claim.incarnation - known.incarnation || Number(claim.suspected) - Number(known.suspected);
    if (order < 0) this.#updates.repeat(member, this.#piggybackCount);
    if (order <= 0) return;
    member.incarnation = claim.incarnation;
    this.#updates.add(member, this.#piggybackCount);
    if (!claim.suspected) this.#setHealth(member, 'alive', nowMs);
    else if (member.health !== 'dead') this.#setHealth(member, 'suspect', nowMs);
  }

  /**
   * Raises this node's incarnation to refute a suspicion. Every message includes the sender's claim about the receiver,
   * so a restarted node also recovers its incarnation here.
   */
  #refute({ incarnation, suspected }: HealthClaim): void {
    const needed = Math.min(incarnation + Number(suspected), incarnationMax);
    if (needed <= this.#incarnation) return;
    this.#incarnation = needed;
    this.#refuted = true;
  }

  #setHealth(member: Member, health: Health, nowMs: number): void {
    const { periodMs, suspectPings } = this.#timing;
    if (health === 'suspect') this.#suspicions.set(member, { dueMs: nowMs + periodMs, pingsLeft: suspectPings });
    else this.#suspicions.delete(member);
    if (member.health === health) return;
    member.health = health;
    this.#options.onChange(member.node, health);
  }

  /** Stores the facts, and returns true if any was new. */
  #learn(facts: readonly Fact[]): boolean {
    const learned = facts.flatMap((fact) => this.#facts.learn(fact, this.#piggybackCount) ?? []);
    for (const fact of learned) this.#options.onFact(fact);
    return learned.length > 0;
  }

  #push(nowMs: number): void {
    this.#pushAllowedMs = nowMs + this.#timing.pushGapMs;
    this.#refuted = false;
    const updates = this.#takeUpdates('fresh');
    const alive = this.#aliveMembers();
    const targets = [...alive.slice(0, 1), ...randomShuffle(this.#options.random, alive.slice(1))];
    for (const { node } of targets.slice(0, pushCount)) {
      this.#transmit(node, { purpose: { kind: 'news' }, cursor: this.#cursor, ...updates });
    }
  }

  #takeUpdates(which: 'fresh' | 'riding'): Pick<GossipMessage, 'claims' | 'facts'> {
    let room = claimUpdatesMax;
    return { claims: this.#updates.take(which, () => room-- > 0).map(claimOf), facts: this.#facts.takeUpdates(which) };
  }

  #sendWithPiggyback(to: NodeId, purpose: Purpose, cursor = this.#cursor): void {
    this.#transmit(to, { purpose, cursor, ...this.#takeUpdates('riding') });
  }

  /**
   * Sends a message with the parts that all messages have: claims about the sender, the receiver and suspects, and the
   * rotation.
   */
  #transmit(to: NodeId, { purpose, cursor, claims: updates, facts }: Omit<GossipMessage, 'rotation'>): void {
    const claims = [{ node: this.#options.self, incarnation: this.#incarnation, suspected: false }, ...updates];
    const receiver = this.#members.get(to);
    if (receiver !== undefined) claims.push(claimOf(receiver));
    const notAlive: Member[] = [];
    for (const member of this.#members.values()) if (member.health !== 'alive') notAlive.push(member);
    for (let left = Math.min(suspectClaimsMax, notAlive.length); left > 0; left--) {
      claims.push(claimOf(notAlive[this.#suspectClaimsSent++ % notAlive.length] as Member));
    }
    this.#options.send(to, { purpose, claims, facts, cursor, rotation: this.#facts.rotation(cursor) });
  }
}

function claimOf({ node, incarnation, health }: Member): HealthClaim {
  return { node, incarnation, suspected: health !== 'alive' };
}
