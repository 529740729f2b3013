import { compareText, hashText, replicaId, type RegionId, type ReplicaId } from '@skerry/base';
import type { Voter, VoterProposal, VoterRecord, VoterSet } from '../../state/regions/voter-record.ts';
import { isAtLeast, type ClusterVersion } from '../../state/upgrades/cluster-version.ts';

/*
 * Single-decree Paxos for each version of the voter set (docs/internals/replication.md). There are no requests: every region broadcasts
 * its record, and derives its next record from the ones that it has received. A record stays true when it is late, lost or repeated.
 */

/** The inputs of one step of a region, in addition to its own record. */
export interface AgreementView {
  readonly region: RegionId;
  /** The records that other regions have sent recently. */
  readonly others: ReadonlyMap<RegionId, VoterRecord>;
  /** The voters that this region wants next, or null if it wants no change. */
  readonly wanted: readonly Voter[] | null;
  /** The era that this region proposes if the set has none. */
  readonly newEra?: ReplicaId | undefined;
  /** False while a ballot may still be making progress. */
  readonly mayBeginBallot: boolean;
}

export function majorityOf({ voters }: VoterSet): number {
  return Math.floor(voters.length / 2) + 1;
}

/** The founders derive their era from their incarnations, so that the first global call needs no ballot. */
export function eraOfFounders(voters: readonly Voter[]): ReplicaId {
  const seed = voters.map(({ region, incarnation }) => `${region}/${incarnation}`).join();
  return replicaId((hashText(`era ${seed}`) & 0xffff) * 0x1_0000_0000 + (hashText(`of ${seed}`) || 1));
}

/** True if the cluster has run at version 0.8 until an operator finalized it, so that its clients may hold locks of that release. */
export function isUpgraded(version: ClusterVersion): boolean {
  return version.isOrdered && isAtLeast(version, 9);
}

export function voterIn({ voters }: VoterSet, region: RegionId): Voter | undefined {
  return voters.find((voter) => voter.region === region);
}

/** The voters with `region` replaced by `voter`, or removed if that is null. */
export function withVoter(voters: readonly Voter[], region: RegionId, voter: Voter | null): Voter[] {
  const others = voters.filter((one) => one.region !== region);
  return (voter === null ? others : [...others, voter]).sort((a, b) => compareText(a.region, b.region));
}

/** Two sets of one version differ only after a forced change, or when a region was used alone. All regions then pick the same one. */
export function compareSets(a: VoterSet, b: VoterSet): number {
  const order = a.version - b.version || a.voters.length - b.voters.length;
  if (order !== 0) return order;
  if (a.voters.every((voter, index) => isSameVoter(voter, b.voters[index]))) return (a.era ?? 0) - (b.era ?? 0);
  const text = ({ voters }: VoterSet): string => voters.map((one) => `${one.region}/${one.incarnation}`).join();
  return compareText(text(a), text(b));
}

function isSameVoter(a: Voter, b: Voter | undefined): boolean {
  return a.region === b?.region && a.incarnation === b.incarnation;
}

/**
 * True if the record comes from the incarnation (the identity of a region's disks) that `set` names, and that
 * incarnation has caught up.
 */
export function countsAsVoter(region: RegionId, record: VoterRecord, set: VoterSet = record.set): boolean {
  const voter = voterIn(set, region);
  return voter?.incarnation === record.incarnation && record.caughtUp >= voter.since;
}

/**
 * True if the region's votes for the global locks of 0.8 count. A rebuilt region has forgotten its votes, so it must have *aged*:
 * waited for the longest lock TTL.
 */
export function mayVote(region: RegionId, record: VoterRecord): boolean {
  const voter = voterIn(record.set, region);
  return voter !== undefined && countsAsVoter(region, record) && (!voter.isRebuilt || record.aged >= voter.since);
}

/**
 * The number of counting regions from which a voter needs reports to catch up. A new voter needs enough of the others
 * to intersect every majority of the previous set. Any other voter needs a majority of the current set, which may
 * include itself.
 */
export function catchUpQuorum(region: RegionId, record: VoterRecord): number {
  const { length } = record.set.voters;
  return countsAsVoter(region, record) ? majorityOf(record.set) : Math.min(length - 1, Math.ceil(length / 2));
}

export function adopt(own: VoterRecord, set: VoterSet): VoterRecord {
  // No write and no lock predates the first version.
  const first = set.version === 1 ? { caughtUp: 1, aged: 1 } : {};
  return { ...own, set, ...first, promised: 0, accepted: null };
}

/** Returns the region's next record, or `own` itself if there is nothing to do. */
export function nextRecord(own: VoterRecord, view: AgreementView): VoterRecord {
  const newest = Array.from(view.others.values(), ({ set }) => set).reduce(
    (a, b) => (b.version > 0 && compareSets(b, a) > 0 ? b : a),
    own.set,
  );
  if (newest !== own.set) return adopt(own, newest);
  if (!isAcceptor(view.region, own, own.set)) return own;
  const others = [...view.others].filter(([region, record]) => isAcceptor(region, record, own.set));
  const acceptors = [own, ...others.map(([, record]) => record)];
  const quorum = quorumOf(own.set, view);
  const chosen = acceptors.find(
    ({ accepted }) =>
      accepted !== null && acceptors.filter((one) => one.accepted?.ballot === accepted.ballot).length >= quorum,
  )?.accepted;
  if (chosen != null) {
    const { ballot: _, ...next } = chosen;
    return adopt(own, { version: own.set.version + 1, ...next });
  }
  return answerBallots(own, acceptors) ?? propose(own, { acceptors, quorum }, view);
}

/**
 * A region takes part in the next change only after it has caught up and aged under the current set. A chosen change therefore proves
 * that a majority holds every older write (I19), and that no lock is still held under an older set (I20).
 */
function isAcceptor(region: RegionId, record: VoterRecord, set: VoterSet): boolean {
  return compareSets(record.set, set) === 0 && countsAsVoter(region, record) && record.aged >= set.version;
}

/** Of two voters, each is in every majority. One of them therefore decides alone once the other has provably lost its disks. */
function quorumOf(set: VoterSet, { others }: AgreementView): number {
  const isReplaced = ({ region, incarnation }: Voter): boolean => {
    const record = others.get(region);
    return record !== undefined && compareSets(record.set, set) === 0 && record.incarnation !== incarnation;
  };
  return set.voters.length === 2 && set.voters.some(isReplaced) ? 1 : majorityOf(set);
}

function answerBallots(own: VoterRecord, acceptors: readonly VoterRecord[]): VoterRecord | null {
  const highest = highestAccepted(acceptors);
  if (highest !== null && highest.ballot >= own.promised && highest.ballot !== own.accepted?.ballot)
    return { ...own, promised: highest.ballot, accepted: highest };
  const promised = Math.max(...acceptors.map((one) => one.promised));
  return promised > own.promised ? { ...own, promised } : null;
}

/** Of n voters, voter i owns the ballots that equal i modulo n. */
function propose(
  own: VoterRecord,
  { acceptors, quorum }: { readonly acceptors: readonly VoterRecord[]; readonly quorum: number },
  { region, wanted, newEra, mayBeginBallot }: AgreementView,
): VoterRecord {
  const { length } = own.set.voters;
  const index = own.set.voters.findIndex((voter) => voter.region === region);
  const ballot = own.promised;
  const promisers = acceptors.filter(({ promised }) => promised === ballot);
  if (ballot > 0 && ballot % length === index && own.accepted?.ballot !== ballot && promisers.length >= quorum) {
    const era = own.set.era ?? newEra;
    const next = highestAccepted(promisers) ?? (wanted && { voters: wanted, ...(era !== undefined && { era }) });
    if (next !== null) return { ...own, accepted: { ...next, ballot } };
  }
  if (wanted === null || !mayBeginBallot || acceptors.length < quorum) return own;
  return { ...own, promised: (Math.floor(ballot / length) + 1) * length + index };
}

function highestAccepted(records: readonly VoterRecord[]): VoterProposal | null {
  return records.reduce<VoterProposal | null>(
    (highest, { accepted }) => ((accepted?.ballot ?? 0) > (highest?.ballot ?? 0) ? accepted : highest),
    null,
  );
}
