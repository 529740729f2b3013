/// <reference lib="esnext.disposable" preserve="true" />
import type { Client, ConnectOptions } from '@skerry/client';

/** The shape of a cluster for {@link startCluster}. */
export interface ClusterOptions {
  /**
   * The number of nodes in each region, from 1 to 9. The nodes of the region `eu` are named `eu-1`, `eu-2` and so on.
   * The default is `{ local: 1 }`.
   */
  readonly regions?: Readonly<Record<string, number>> | undefined;
  /** The number of partitions, from 1 to 64. The default is 1, as on a server. */
  readonly partitions?: number | undefined;
  /** Whether the regions record the history of keys. The default is true, as on a server. */
  readonly history?: boolean | undefined;
  /**
   * The one-way delay of all traffic between regions, including that of clients, in milliseconds. The default is 20. With 0,
   * a write reaches every region before the next call begins, which hides races.
   */
  readonly latencyMs?: number | undefined;
  /** The cluster's name, which a client's option `cluster` must match. The default is `test`. */
  readonly name?: string | undefined;
}

/** The options of the client's `connect`, except those that describe a real network. */
export type ClusterConnectOptions = Omit<ConnectOptions, 'endpoints' | 'tls' | 'accessToken'>;

/** A cluster of real nodes inside this process. It keeps the process alive until it is closed. */
export interface Cluster extends AsyncDisposable {
  /** Connects a client that is located in the region, and has it as its home. The default is the first region. */
  connect(region?: string, options?: ClusterConnectOptions): Promise<Client>;
  /** Returns the names of a region's nodes. */
  nodes(region: string): string[];
  /**
   * Blocks all traffic between two regions, including that of their clients. Writes still travel through a third region
   * that reaches both. Without `other`, the region is cut off from all others.
   */
  cut(region: string, other?: string): void;
  /**
   * Blocks only the traffic between a region's nodes and those of `other`, or else of all other regions. Clients still
   * reach every region, so they can fail over. `heal` ends it.
   */
  cutReplication(region: string, other?: string): void;
  /** Ends the cut between two regions, all cuts of one region, or without arguments all cuts. */
  heal(region?: string, other?: string): void;
  /** Kills a node, or all nodes of a region. Their data is kept. */
  stop(nodeOrRegion: string): void;
  /**
   * Starts a node, or all nodes of a region, after stopping those that are running. It resolves when they serve clients,
   * and their region has its leaders if a majority of its nodes is running.
   */
  restart(nodeOrRegion: string): Promise<void>;
  /** Loses a region, with the writes that it has not replicated yet. Its cuts end, and its clients fail over to another region. */
  destroy(region: string): void;
  /**
   * Destroys a region as `destroy` does, and starts it again empty. It resolves when the nodes serve clients, and the region
   * votes again, which can take 20 seconds. It does not wait for the vote if the other voters have no working majority.
   */
  rebuild(region: string): Promise<void>;
  /** Moves the wall clock of one region's nodes, or of all nodes. A negative number moves it back. */
  moveClock(byMs: number, region?: string): void;
  /**
   * Resolves when all running nodes of all regions hold the same data, including quorum-less writes. If they do not within
   * `timeoutMs`, it rejects with the reason. The default is 10 seconds.
   */
  converged(options?: { readonly timeoutMs?: number | undefined }): Promise<void>;
  /** Closes all clients, and discards the nodes and their data. */
  close(): Promise<void>;
}
