import type { NodeId, RegionId, ReplicaId } from '@skerry/base';
import type { LinkedLives, LinkVerdict, RegionCaller } from '../../ports/link.ts';
import { currentRelease } from '../../state/upgrades/cluster-version.ts';
import type { Removals } from '../../state/regions/departure-records.ts';
import { hasNewRemovedLives, noLife, removedLivesOf } from '../../state/regions/removed-lives.ts';
import type { LifeNotice } from '../../messages/notice.ts';
import type { NodeContext } from '../../node/node-context.ts';
import type { VotingRegions } from '../voters/voting-regions.ts';
import { Admissions } from './admissions.ts';
import { Gate } from './gate.ts';
import { abridged, encodeIntroduction } from './introduction.ts';
import { KnownLives } from './known-lives.ts';
import { LastingRefusals } from './refusals.ts';
import { Standing } from './standing.ts';
import type { LinkedReplica } from '../region-links.ts';

const updateEveryMs = 250;
/** A longer gap between two ticks means that the process was paused. */
const pausedMsMin = 1_000;

/**
 * A node's entry point to the lives of regions (docs/internals/replication.md). It gives the link this node's introductions, judges
 * those of other regions, and keeps the admitted lives current.
 */
export class RegionLives {
  readonly #nodeContext: NodeContext;
  readonly #voters: VotingRegions;
  readonly #known: KnownLives;
  readonly #admissions: Admissions;
  readonly #standing: Standing;
  readonly #lasting: LastingRefusals;
  readonly #gate: Gate;
  /** False until a region has introduced itself. Until then, no other node or region needs the admitted lives. */
  #isInUse = false;
  #mayHaveChanged = true;
  #tickedMs: number;
  #updatedMs = Number.NEGATIVE_INFINITY;
  /** What the last update saw of partition 0. */
  #seen: { readonly leader: NodeId | null; readonly own: ReplicaId; readonly removals: Removals | undefined };
  /** What the link, the peers and the other regions were last told, as text. */
  readonly #told = { link: '', peers: '', regions: '' };

  constructor(nodeContext: NodeContext, voters: VotingRegions) {
    this.#nodeContext = nodeContext;
    this.#voters = voters;
    this.#tickedMs = nodeContext.now.monoMs;
    const known = (this.#known = new KnownLives(voters.view));
    const admissions = (this.#admissions = new Admissions(nodeContext));
    const standing = (this.#standing = new Standing(nodeContext));
    const lasting = (this.#lasting = new LastingRefusals(nodeContext));
    const decides = (): boolean => this.#first.isLeader;
    const forward = (caller: RegionCaller): void => this.#sendToLeader({ kind: 'applicant', caller });
    this.#gate = new Gate({ voters, known, admissions, standing, lasting, decides, forward });
    this.#seen = { leader: null, own: noLife, removals: undefined };
  }

  /** True if a removal has ended this region's life. It then refuses writes, and exchanges nothing with other regions. */
  get isRemoved(): boolean {
    return this.#standing.isRemoved;
  }

  introductionTo(region: RegionId): Uint8Array {
    const { options } = this.#nodeContext;
    const admitted = this.#admissions.lifeOf(region);
    const { generation, lives, awaitsSuccessor } = this.#gate.barOf(region);
    return encodeIntroduction({
      life: this.#known.own,
      ownLives: abridged(this.#known.of(options.region)),
      yourLives: abridged(this.#known.of(region)),
      peerUrl: options.urls.peerUrl,
      release: currentRelease,
      isStopped: this.isRemoved || undefined,
      admitted: admitted === noLife ? undefined : admitted,
      isAdmittedUp: this.#admissions.isUp(region) || undefined,
      ...(generation > 0 && { generation: generation - Number(awaitsSuccessor), removedLives: abridged(lives) }),
    });
  }

  /** Over NATS, this runs for every ping and its response, so it leaves as much as it can to {@link tick}. */
  admit(caller: RegionCaller): LinkVerdict {
    const { region, introduction } = caller;
    const before = this.#pairingWith(region);
    if (introduction !== null) this.#isInUse = true;
    this.#noticeInterruption();
    this.#observeRemovals();
    if (!this.#admissions.isUp(region)) this.#observe([region]);
    const refusal = this.#gate.refusalOf(caller);
    const pairing = this.#pairingWith(region);
    if (pairing !== before) this.#tell();
    return refusal ?? { pairing };
  }

  receive(from: NodeId, notice: LifeNotice): void {
    const { isLeader, leader, regionState } = this.#first;
    switch (notice.kind) {
      case 'standing':
        if (regionState.memberReleases().some(({ node }) => node === from)) this.#standing.raise(notice.standing);
        break;
      case 'admitted':
        if (from === leader) this.#admissions.replace(notice.lives);
        break;
      case 'applicant':
        if (!isLeader) break;
        this.admit(notice.caller);
        this.#sendAdmitted(from);
    }
    this.#tell();
  }

  peerUp(node: NodeId): void {
    this.#standing.sendTo(node);
    if (this.#first.isLeader && this.#isInUse) this.#sendAdmitted(node);
  }

  tick(): void {
    const { monoMs } = this.#nodeContext.now;
    const { leader, state } = this.#first;
    this.#noticeInterruption();
    this.#tickedMs = monoMs;
    const seen = this.#seen;
    const isSame = leader === seen.leader && this.#known.own === seen.own && state.header.removals === seen.removals;
    if (isSame && monoMs - this.#updatedMs < updateEveryMs) return;
    this.#updatedMs = monoMs;
    if (leader !== seen.leader) this.#told.peers = '';
    this.#seen = { ...seen, leader, own: this.#known.own };
    this.#observeRemovals();
    this.#observe([...state.header.regions.keys()]);
    this.#tell();
  }

  /** Returns what the link must know, if that has changed since the last call. */
  takeIfChanged({ hasNewRegions }: { readonly hasNewRegions: boolean }): LinkedLives | undefined {
    if (!this.#mayHaveChanged && !hasNewRegions) return undefined;
    this.#mayHaveChanged = false;
    const admitted = this.#voters.view.otherRegions.map((region) => ({
      region,
      pairing: this.#pairingWith(region),
    }));
    const lives = { life: this.#known.own, isRemoved: this.isRemoved, admitted, refused: this.#lasting.list() };
    return this.#isNews('link', lives) ? lives : undefined;
  }

  get #first(): LinkedReplica {
    return this.#voters.view.firstPartition;
  }

  /** Heartbeats arrive only while the process runs and partition 0 has a leader. */
  #noticeInterruption(): void {
    const { leader } = this.#first;
    if (this.#nodeContext.now.monoMs - this.#tickedMs > pausedMsMin || leader === null || leader !== this.#seen.leader)
      this.#admissions.restartListening();
  }

  /** Both sides derive the same text if each admits the other's life. */
  #pairingWith(region: RegionId): string {
    const lives = [this.#known.own, this.isRemoved ? noLife : this.#admissions.lifeOf(region)];
    return lives
      .sort((a, b) => a - b)
      .map((life) => life.toString(36))
      .join('.');
  }

  #observeRemovals(): void {
    const { removals } = this.#first.state.header;
    if (removals === this.#seen.removals) return;
    for (const [region, { generation }] of removals ?? [])
      if (generation !== this.#seen.removals?.get(region)?.generation) this.#endAdmission(region, generation);
    this.#seen = { ...this.#seen, removals };
    this.#mayHaveChanged = true;
  }

  /** Brings the admissions of these regions up to date with the heartbeats, and with the admissions of other regions. */
  #observe(names: readonly RegionId[]): void {
    const { state, links } = this.#first;
    const { regions } = state.header;
    const admissions = this.#admissions;
    const mayAdmit = (region: RegionId, life: ReplicaId): boolean => {
      const { lives, awaitsSuccessor, isRecorded } = this.#gate.barOf(region);
      return life !== noLife && !lives.includes(life) && !(awaitsSuccessor && isRecorded);
    };
    const observed = new Set(names.filter((region) => regions.has(region)));
    for (const region of observed) {
      if (!mayAdmit(region, admissions.lifeOf(region))) {
        const committed = this.#known.committed(region);
        admissions.forget(region);
        if (mayAdmit(region, committed)) admissions.admit(region, committed, { isProven: true });
      }
      const heard = this.#known.latestHeard(region);
      if (heard !== null && admissions.onHeard(region, heard) && this.#first.isLeader && mayAdmit(region, heard.life))
        admissions.admit(region, heard.life, { isProven: true });
    }
    for (const reporter of this.#first.isLeader ? regions.keys() : []) {
      if (!links.heartbeats.isFresh(reporter)) continue;
      for (const other of links.beats.copies.of(reporter)?.items.lives ?? [])
        if (!admissions.agreesWith(other) && observed.has(other.region) && mayAdmit(other.region, other.life))
          admissions.follow(other);
    }
  }

  /** The name was removed or added again. A life that was removed before its first report was committed is known only here. */
  #endAdmission(region: RegionId, generation: number): void {
    const { isLeader, state, proposals } = this.#first;
    const lives = { generation, lives: [this.#admissions.lifeOf(region)], successor: noLife };
    this.#admissions.forget(region);
    if (!isLeader || generation % 2 === 0 || lives.lives.includes(noLife)) return;
    const known = removedLivesOf(state.header, region);
    if (known !== null && hasNewRemovedLives(state.header, region, lives))
      proposals.proposeOwn({ kind: 'removedLives', region, lives });
  }

  /** Passes changes on to the link, and from the leader to the peers and the other regions. */
  #tell(): void {
    const { isLeader, links } = this.#first;
    this.#mayHaveChanged = true;
    if (!isLeader || !this.#isInUse) return;
    const all = this.#admissions.list({ withUnproven: true });
    const ranked = all.map(({ region, life, rank }) => [region, life, rank]);
    if (this.#isNews('peers', ranked)) for (const node of this.#nodeContext.connected) this.#sendAdmitted(node);
    const proven = this.#admissions.list({ withUnproven: false });
    if (this.#isNews('regions', proven) || links.beats.lives === undefined) links.beats.lives = proven;
  }

  #isNews(to: 'link' | 'peers' | 'regions', facts: unknown): boolean {
    const before = this.#told[to];
    this.#told[to] = JSON.stringify(facts);
    return this.#told[to] !== before;
  }

  #sendAdmitted(node: NodeId): void {
    this.#nodeContext.send(node, { kind: 'admitted', lives: this.#admissions.list({ withUnproven: true }) });
  }

  #sendToLeader(notice: LifeNotice): void {
    const { leader } = this.#first;
    if (leader !== null && this.#nodeContext.connected.has(leader)) this.#nodeContext.send(leader, notice);
  }
}
