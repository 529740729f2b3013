import type { RegionId, ReplicaId } from '@skerry/base';
import { noLife, removedLivesOf } from '../../state/regions/removed-lives.ts';
import type { VoterRecord } from '../../state/regions/voter-record.ts';
import type { VoterView } from '../voters/voter-view.ts';
import type { Introduction } from './introduction.ts';
import type { LinkedReplica } from '../region-links.ts';

/** `unknown` means that one of the two regions knows no life under the other's name, as a new or rebuilt region does. */
export type Kinship = 'related' | 'strangers' | 'unknown';

/** What the removals of one name mean for its lives. */
export interface Bar {
  /** The name's removal counter, which is odd while the name is removed and 0 if it never was. */
  readonly generation: number;
  readonly lives: readonly ReplicaId[];
  /** The name was added again, and no life has been admitted since. */
  readonly awaitsSuccessor: boolean;
  /** False if the lives are inferred from the ended logs, because the command ran before cluster version 0.6. */
  readonly isRecorded: boolean;
}

const neverRemoved: Bar = { generation: 0, lives: [], awaitsSuccessor: false, isRecorded: true };

/**
 * The cluster's history, as partition 0 and its heartbeats show it. An introduction adds nothing to it: the sender may belong to
 * another cluster, and two clusters that once knew one life in common could never be told apart again.
 */
export class KnownLives {
  readonly #voters: VoterView;

  constructor(voters: VoterView) {
    this.#voters = voters;
  }

  get #first(): LinkedReplica {
    return this.#voters.firstPartition;
  }

  /** This region's life, or 0 before its log has begun. A restored region has none until it has ended the log of its backup. */
  get own(): ReplicaId {
    const { state, nodeContext } = this.#first;
    return nodeContext.restored.isRestoredLog(state.header.origin) ? noLife : state.header.origin;
  }

  /** True if this region has never known another one. */
  get isAlone(): boolean {
    return this.#voters.otherRegions.length === 0 && this.#first.state.header.removals === undefined;
  }

  /** The lives that are known under a name, roughly from the oldest to the newest. */
  of(name: RegionId): Set<ReplicaId> {
    const { state, links, nodeContext } = this.#first;
    const { header } = state;
    const lives: Set<ReplicaId> = new Set(header.removedLives?.get(name)?.lives);
    const addVoter = ({ set }: VoterRecord): void => {
      for (const { region, incarnation } of set.voters) if (region === name) lives.add(incarnation);
    };
    for (const [log, { region }] of header.origins) if (region === name) lives.add(log);
    addVoter(this.#voters.stored);
    for (const reporter of header.regions.keys()) {
      const { voters, lives: admitted = [] } = links.beats.copies.of(reporter)?.items ?? {};
      const positions = links.heartbeats.of(reporter)?.heartbeat.positions ?? [];
      for (const { region, origin } of positions) if (region === name) lives.add(origin);
      for (const { region, life } of admitted) if (region === name) lives.add(life);
      if (voters !== undefined) addVoter(voters);
    }
    lives.add(this.committed(name)).add(this.latestHeard(name)?.life ?? noLife);
    if (name === nodeContext.options.region) lives.add(header.origin);
    lives.delete(noLife);
    return lives;
  }

  /** The last life of another region that this region has committed, or 0. */
  committed(name: RegionId): ReplicaId {
    const { header } = this.#first.state;
    return header.regions.get(name)?.report?.origin ?? removedLivesOf(header, name)?.successor ?? noLife;
  }

  /** The life behind the latest heartbeat of that name. Only the beats of an evicted region are kept. */
  latestHeard(name: RegionId): { readonly life: ReplicaId; readonly atMs: number } | null {
    const { heartbeats, beats } = this.#first.links;
    const latest = heartbeats.of(name) ?? beats.copies.of(name);
    return latest === null ? null : { life: latest.heartbeat.origin, atMs: latest.atMs };
  }

  /** Two regions are strangers if each knows a life under the other's name, and they have no life in common under these two names. */
  kinshipWith(name: RegionId, { ownLives, yourLives }: Introduction): Kinship {
    const committed = this.committed(name);
    if (committed !== noLife && ownLives.includes(committed)) return 'related';
    const [theirs, ours] = [this.of(name), this.of(this.#first.nodeContext.options.region)];
    if (ownLives.some((life) => theirs.has(life)) || yourLives.some((life) => ours.has(life))) return 'related';
    return theirs.size > 0 && yourLives.length > 0 ? 'strangers' : 'unknown';
  }

  /** `admitted` is the life that this region admits under the name, or 0. */
  barOf(name: RegionId, admitted: ReplicaId): Bar {
    const { header } = this.#first.state;
    const recorded = removedLivesOf(header, name);
    if (recorded !== null) {
      const { generation, lives, successor } = recorded;
      const awaitsSuccessor = generation % 2 === 0 && successor === noLife;
      return { generation, lives: lives.filter((life) => life !== successor), awaitsSuccessor, isRecorded: true };
    }
    const generation = header.removals?.get(name)?.generation ?? 0;
    if (generation === 0) return neverRemoved;
    const isRemoved = generation % 2 === 1;
    const lives = [...header.origins].flatMap(([log, { region, ended }]) =>
      region === name && (isRemoved || (ended && log !== admitted)) ? [log] : [],
    );
    return { generation, lives, awaitsSuccessor: !isRemoved && admitted === noLife, isRecorded: false };
  }
}
