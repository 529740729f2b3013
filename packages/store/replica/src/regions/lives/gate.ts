import type { RegionId, ReplicaId } from '@skerry/base';
import { anyAddress, type LinkRefusal, type RegionCaller } from '../../ports/link.ts';
import { noLife } from '../../state/regions/removed-lives.ts';
import { regionDownAfterMs } from '../../node/traffic/region-timing.ts';
import type { VotingRegions } from '../voters/voting-regions.ts';
import type { Admissions } from './admissions.ts';
import { tryDecodeIntroduction, type Introduction } from './introduction.ts';
import type { Bar, KnownLives } from './known-lives.ts';
import { refusals, type LastingRefusals } from './refusals.ts';
import type { Standing } from './standing.ts';

/**
 * How long an empty region waits to hear a region that it has admitted, before it tries another one. That region may refuse it until
 * its previous life counts as down.
 */
const provingMsMax = 2 * regionDownAfterMs;

export interface GateParts {
  readonly voters: VotingRegions;
  readonly known: KnownLives;
  readonly admissions: Admissions;
  readonly standing: Standing;
  readonly lasting: LastingRefusals;
  /** True if this node changes the admissions. Otherwise it passes the caller on to the node that does. */
  readonly decides: () => boolean;
  readonly forward: (caller: RegionCaller) => void;
}

interface Candidate extends RegionCaller {
  readonly shown: Introduction;
  readonly isRelated: boolean;
}

/** Decides whether this node may exchange frames with a node of another region (I28). Each method returns null if it may. */
export class Gate {
  readonly #parts: GateParts;

  constructor(parts: GateParts) {
    this.#parts = parts;
  }

  barOf(region: RegionId): Bar {
    return this.#parts.known.barOf(region, this.#parts.admissions.lifeOf(region));
  }

  refusalOf(caller: RegionCaller): LinkRefusal | null {
    const { known, standing, lasting } = this.#parts;
    const { region, introduction } = caller;
    if (introduction === null) return refusals.unintroduced;
    const shown = tryDecodeIntroduction(introduction);
    if (shown === null) return refusals.malformed;
    if (shown.life === noLife || known.own === noLife) return refusals.pending;
    const kinship = known.kinshipWith(region, shown);
    if (kinship === 'strangers') return lasting.record({ region, shown }, 'stranger');
    const isRelated = kinship === 'related';
    if (isRelated && !this.#wasEverRemoved(region, shown.life)) standing.learn(shown, known.own);
    if (standing.isRemoved) return refusals.stopped;
    const candidate = { ...caller, shown, isRelated };
    const refusal =
      this.#refusalOfName(candidate) ?? this.#refusalOfRemoved(candidate) ?? this.#refusalOfLife(candidate);
    if (refusal !== null) return refusal;
    // The other side would close the connection at once.
    if (shown.isStopped === true) return refusals.pending;
    return shown.isAdmittedUp === true && shown.admitted !== known.own ? lasting.record(candidate, 'replaced') : null;
  }

  /** A region that was removed may have removed the others in turn. Its word must not stop them. */
  #wasEverRemoved(region: RegionId, life: ReplicaId): boolean {
    const { removedLives } = this.#parts.voters.view.firstPartition.state.header;
    const { generation, lives } = this.barOf(region);
    return generation % 2 === 1 || lives.includes(life) || removedLives?.get(region)?.lives.includes(life) === true;
  }

  /** An unknown name is added only if it shares this region's history, or if this may be a rebuilt founder whose settings name nobody. */
  #refusalOfName(candidate: Candidate): LinkRefusal | null {
    const { region, remembersUs, isRelated } = candidate;
    const { voters, known, lasting } = this.#parts;
    const { generation } = this.barOf(region);
    if (generation % 2 === 1) return lasting.record(candidate, 'removed');
    if (voters.view.otherRegions.includes(region)) return null;
    // The addresses from `region add` are about to arrive.
    if (generation > 0) return refusals.pending;
    if (!remembersUs) return refusals.unnamed;
    if (!isRelated && !known.isAlone) return lasting.record(candidate, 'unnamed');
    voters.rememberedBy(region);
    return refusals.pending;
  }

  /** After `region add`, the first life at the given addresses succeeds the removed ones, which otherwise stay refused. */
  #refusalOfRemoved(candidate: Candidate): LinkRefusal | null {
    const { voters, admissions, lasting, decides, forward } = this.#parts;
    const { region, shown } = candidate;
    const bar = this.barOf(region);
    const isEarlier = this.#isEarlierLife(candidate, bar);
    if (!bar.awaitsSuccessor) return isEarlier ? lasting.record(candidate, 'removed') : null;
    // The old machine may advertise the very address that now leads to the new one.
    const isExpected = this.#wasDialed(candidate) || (!isEarlier && this.#urlsOf(region).includes(shown.peerUrl));
    if (!isExpected) return lasting.record(candidate, isEarlier ? 'removed' : 'elsewhere');
    if (!decides()) forward(candidate);
    else if (!bar.isRecorded) admissions.admit(region, shown.life, { isProven: isEarlier });
    else {
      const lives = { generation: bar.generation, lives: bar.lives, successor: shown.life };
      voters.view.firstPartition.proposals.proposeOwn({ kind: 'removedLives', region, lives });
    }
    return refusals.pending;
  }

  /** True for a life that a removal has ended, and for one that was restored from such a life's disks. */
  #isEarlierLife({ region, shown }: Candidate, bar: Bar): boolean {
    const { known, admissions } = this.#parts;
    const { life, ownLives, isStopped } = shown;
    if (bar.lives.includes(life)) return true;
    if (isStopped === true) return life !== admissions.lifeOf(region);
    if (!bar.isRecorded || !ownLives.some((one) => bar.lives.includes(one))) return false;
    const ours = known.of(region);
    return !ownLives.some((one) => ours.has(one) && !bar.lives.includes(one));
  }

  /** A new life replaces the admitted one only while that is down. */
  #refusalOfLife(candidate: Candidate): LinkRefusal | null {
    const { admissions, lasting, decides, forward } = this.#parts;
    const { region, shown, isRelated } = candidate;
    if (admissions.lifeOf(region) === shown.life) return null;
    if (!decides()) forward(candidate);
    if (admissions.isUp(region)) return lasting.record(candidate, 'duplicate');
    if (!decides() || (!isRelated && shown.yourLives.length > 0 && !this.#mayJoin(candidate))) return refusals.pending;
    admissions.admit(region, shown.life, { isProven: false });
    return null;
  }

  /**
   * This region is empty, and the candidate remembers an earlier life of it. Regions of two clusters may do so. The region therefore
   * admits one at a time, and learns from its first heartbeat which others belong with it. It prefers the addresses in its settings.
   */
  #mayJoin(candidate: Candidate): boolean {
    const { admissions } = this.#parts;
    const hasAddresses = this.#urlsOf(candidate.region).length > 0;
    if (hasAddresses && !this.#wasDialed(candidate) && admissions.hasJustStarted) return false;
    const unproven = admissions.unproven();
    if (unproven.some(({ forMs }) => forMs < provingMsMax)) return false;
    for (const { region } of unproven) admissions.forget(region);
    return true;
  }

  #wasDialed({ region, address }: RegionCaller): boolean {
    const urls = this.#urlsOf(region);
    return address === anyAddress || urls.length === 0 || urls.includes(address);
  }

  #urlsOf(region: RegionId): readonly string[] {
    return this.#parts.voters.view.firstPartition.regionState.urlsOf(region);
  }
}
