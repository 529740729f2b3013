import { replicaId, type RegionId, type ReplicaId } from '@skerry/base';
import { bool, count, list, marked, optional, record, region, replica, type Field } from '../encoding/record.ts';
import { flag } from '../encoding/tagged.ts';

/** A voting region. */
export interface Voter {
  readonly region: RegionId;
  /** Identifies the region's disks. A rebuilt or restored region has another one, so it cannot stand in for data that it lost. */
  readonly incarnation: ReplicaId;
  /** The version that admitted this incarnation. It is 0 for a founder, which has nothing to catch up with. */
  readonly since: number;
  /** This incarnation replaced another one, whose lock votes it has forgotten. */
  readonly isRebuilt: boolean;
}

export interface VoterSet {
  /** 0 means that no set has been agreed. `voters` is then a proposal for the first one. */
  readonly version: number;
  /** Sorted by region. */
  readonly voters: readonly Voter[];
  /** The era of global calls (docs/internals/global-calls.md). A sole region, and a set from 0.8, lack it until the first such call. */
  readonly era?: ReplicaId | undefined;
}

/** A proposal for the next version. */
export interface VoterProposal {
  readonly ballot: number;
  readonly voters: readonly Voter[];
  readonly era?: ReplicaId | undefined;
}

/** One region's part in the agreement on the voters. A region commits the record before it sends it to the others. */
export interface VoterRecord {
  /** The log of partition 0 when the record was written. Under another log, only `set` is still valid. */
  readonly origin: ReplicaId;
  readonly incarnation: ReplicaId;
  /** The newest set that this region knows to be chosen. */
  readonly set: VoterSet;
  /** The last version under which this region caught up with a majority. */
  readonly caughtUp: number;
  /** The last version under which the longest lock TTL has passed since this region caught up. */
  readonly aged: number;
  /** The region has confirmed no global lock of a client of 0.8 for the longest TTL. Only an upgraded cluster records this. */
  readonly hasEndedVotes?: true | undefined;
  /** The Paxos acceptor state for the version after `set`. */
  readonly promised: number;
  readonly accepted: VoterProposal | null;
}

export const noVoterRecord: VoterRecord = {
  origin: replicaId(0),
  incarnation: replicaId(0),
  set: { version: 0, voters: [] },
  caughtUp: 0,
  aged: 0,
  promised: 0,
  accepted: null,
};

const voters = list(record<Voter>({ region, incarnation: replica, since: count, isRebuilt: bool }));

/** The number of voters follows, whose first byte is never this marker. */
const era = marked(0xff, replica);

export const voterRecordLayout: Field<VoterRecord> = record<VoterRecord>({
  origin: replica,
  incarnation: replica,
  set: record<VoterSet>({ version: count, era, voters }),
  caughtUp: count,
  aged: count,
  promised: count,
  hasEndedVotes: marked(0xff, flag),
  accepted: optional(record<VoterProposal>({ ballot: count, era, voters })),
});
