import type { RegionOptions } from '../../support/harness/region.ts';
import type { Target } from '../sessions/session.ts';
import type { Pair, PairOptions } from '../two-regions/pair.ts';

/** The durability that a system guarantees before it responds. Only systems with the same durability are compared. */
export type Durability = 'synced on a majority' | 'synced on one' | 'in memory, synced later';

/** A system with certain settings that can be started on this machine. */
export interface SystemUnderTest {
  /** As in flags and in results: `skerry`, `etcd`, `nats-default`, … */
  readonly id: string;
  /** For people. */
  readonly label: string;
  readonly version: string;
  readonly durability: Durability;
  /** Everything that was told to the servers and that is not their default, for people. */
  readonly settings: string;
  /** The path of the Go load generator, if it drives this system instead of a Node client. */
  readonly goGenerator?: string;
  /** The servers are Skerry nodes, which need a warm-up even if Go drives them, and can write CPU profiles. */
  readonly runsOnNode?: boolean;
  /** Only for Skerry: the program that runs a node with these arguments for Node. */
  readonly binOf?: (nodeArgs: readonly string[]) => string;
  /** Only for Skerry: the bundle, and the variables of its systemd unit. */
  readonly launch?: Pick<RegionOptions, 'bin' | 'env'>;
  readonly start: (options: StartOptions) => Promise<RunningCluster>;
  /** Starts two regions instead, if the system can replicate between them with a sync of every write. */
  readonly startPair?: (options: PairOptions) => Promise<Pair>;
}

export interface StartOptions {
  readonly nodes: number;
  /** A dedicated directory on the disk that is being measured. */
  readonly folder: string;
  /** For Node, where the system runs on it. */
  readonly nodeArgs: readonly string[];
}

export interface RunningCluster {
  readonly target: Omit<Target, 'connections'>;
  /** Of the servers. */
  readonly processIds: () => readonly number[];
  /** The Raft state of each server, in the order of `processIds`. Only Skerry and etcd report it. */
  readonly raftStates?: () => Promise<RaftState[]>;
  /** How many keys one call fills, and how many such calls at once. */
  readonly fillPace: { readonly batch: number; readonly inFlight: number };
  readonly stop: () => Promise<void>;
}

export interface RaftState {
  readonly isLeader: boolean;
  readonly term: number;
  readonly commitIndex: number;
  /** Disk syncs since the server started. */
  readonly syncs: number;
}
