import type { RegionId, NodeId } from '@skerry/base';
import type {
  ControlOperation,
  LockRegionRule,
  MemberSpec,
  NodeStatus,
  Operation,
  RegionStatus,
} from '@skerry/protocol';
import { answerOf } from '../answers.ts';
import { TypedValues } from '../crdts/typed-values.ts';
import type { CallResult } from '../dispatch/call-entry.ts';
import { SkerryError } from '../errors.ts';
import type { CallOptions, CatchUpOptions, Voters } from '../types.ts';
import { untilChanged, type MemberChange } from './member-change.ts';

/** The client's calls that inspect and administer the cluster. */
export abstract class ClusterCalls extends TypedValues {
  abstract get home(): string;

  protected abstract ask(
    operation: Operation | ControlOperation,
    options: CallOptions & CatchUpOptions,
    region?: RegionId | null,
  ): Promise<CallResult>;

  /** Returns the status of the connected node. Rejects with `TIMEOUT` if no node responds within `timeoutMs`. */
  async status(options: Pick<CallOptions, 'timeoutMs' | 'signal'> = {}): Promise<NodeStatus> {
    return answerOf(await this.ask({ kind: 'status' }, { blocking: false, ...options }), 'status').status;
  }

  /**
   * Transfers the leadership of `partition` to the node `to`, or to any other node if `to` is omitted. Without
   * `partition`, it transfers every partition that both `to` and the connected node host. Without either option, it
   * transfers every partition that the connected node leads.
   *
   * The client does not retry this call. After `CONNECTION_LOST`, the transfer may or may not have happened.
   */
  async transferLeadership({
    partition = null,
    to = null,
    ...options
  }: { readonly partition?: number | null; readonly to?: string | null } & CallOptions = {}): Promise<void> {
    answerOf(await this.ask({ kind: 'transferLeadership', partition, to: to as NodeId | null }, options), 'done');
  }

  /** Adds and removes nodes of the home region. If the connection is lost, the client retries what remains. */
  async changeMembers({
    add = [],
    remove = [],
    ...options
  }: { readonly add?: readonly MemberSpec[]; readonly remove?: readonly string[] } & CallOptions): Promise<void> {
    const ask = async (change: MemberChange): Promise<void> => {
      answerOf(await this.ask({ kind: 'changeMembers', ...change }, options), 'done');
    };
    await untilChanged({ add, remove: remove as readonly NodeId[] }, ask);
  }

  /** Returns the state and replication lag of every region, as seen by the connected node. */
  async regions(options: Pick<CallOptions, 'timeoutMs' | 'signal'> = {}): Promise<readonly RegionStatus[]> {
    return answerOf(await this.ask({ kind: 'regions' }, { blocking: false, ...options }), 'regions').regions;
  }

  /**
   * Returns the voting regions, as confirmed by the quorum of `region`. The default is the current region.
   * A rebuilt region's claim to be the only voter is replaced by the voters that this client knows.
   */
  async voters(
    options: Pick<CallOptions, 'blocking' | 'timeoutMs' | 'signal'> & { readonly region?: string } = {},
  ): Promise<Voters> {
    const asked = (options.region ?? null) as RegionId | null;
    const result = await this.ask({ kind: 'voters' }, options, asked);
    const region = result.region ?? this.home;
    const { kind: _, ...voters } = answerOf(result, 'voters');
    if (asked !== null && asked !== region)
      throw new SkerryError({ code: 'REGION_UNKNOWN', detail: `no node of ${asked} is known` });
    return { ...voters, region };
  }

  /**
   * Adds `region` to the voting regions or removes it, without a majority of them. Use this only if a majority is lost
   * for good: majority reads can then miss earlier majority writes, and a global lock can have two holders.
   */
  async forceVoters(region: string, { voting, ...options }: { readonly voting: boolean } & CallOptions): Promise<void> {
    answerOf(await this.ask({ kind: 'forceVoters', region: region as RegionId, voting }, options), 'done');
  }

  /**
   * Adds a region to the cluster. `urls` are the addresses at which this region links to its nodes. The client does not
   * retry this call. After `CONNECTION_LOST`, the region may or may not have been added.
   * With `voting: false`, the region becomes a non-voter, which needs cluster version 0.5.
   */
  async addRegion(
    region: string,
    urls: readonly string[],
    { voting, ...options }: { readonly voting?: false } & CallOptions = {},
  ): Promise<void> {
    const kind = voting === false ? 'addNonVoter' : 'addRegion';
    answerOf(await this.ask({ kind, region: region as RegionId, urls }, options), 'done');
  }

  /**
   * Decides whether `region` votes, and overrides its setting. It resolves once the decision is durable; `voters()` shows when the
   * voting regions have followed. It needs cluster version 0.5. The client does not retry this call.
   */
  async setVoting(region: string, voting: boolean, options: CallOptions = {}): Promise<void> {
    answerOf(await this.ask({ kind: 'setVoting', region: region as RegionId, voting }, options), 'done');
  }

  /**
   * Evicts a region, so that the cluster no longer waits for it or retains changes for it. If the region returns, its
   * unreplicated writes are merged. The client does not retry this call. After `CONNECTION_LOST`, the region may or may
   * not have been evicted.
   */
  async evictRegion(region: string, options: CallOptions = {}): Promise<void> {
    answerOf(await this.ask({ kind: 'evictRegion', region: region as RegionId }, options), 'done');
  }

  /**
   * Removes an evicted region that neither votes nor is a lock region. The cluster then refuses that region until `addRegion` uses
   * its name again. It needs cluster version 0.5. After `CONNECTION_LOST`, it is safe to repeat the call.
   */
  async removeRegion(region: string, options: CallOptions = {}): Promise<void> {
    answerOf(await this.ask({ kind: 'removeRegion', region: region as RegionId }, options), 'done');
  }

  /** Returns the rules that name the region in which the etcd and Consul APIs grant locks, and whether each is in effect. */
  async lockRegions(options: CallOptions = {}): Promise<readonly LockRegionRule[]> {
    return answerOf(await this.ask({ kind: 'lockRegions' }, options), 'lockRegions').rules;
  }

  /**
   * Assigns the keys under `prefix` to a lock region or to `'any'`, or removes the rule if `region` is null. It resolves when
   * the home region has stored the change, and {@link lockRegions} shows when that is in effect. The client does not retry
   * this call, but repeating it is safe.
   */
  async setLockRegion(prefix: string, region: string | null, options: CallOptions = {}): Promise<void> {
    answerOf(await this.ask({ kind: 'setLockRegion', prefix, region: region as RegionId | null }, options), 'done');
  }

  /** Doubles the partitions until the home region has `count`, then resolves. Other regions follow automatically. */
  async splitPartitions(count: number, options: CallOptions = {}): Promise<void> {
    answerOf(await this.ask({ kind: 'splitPartitions', count }, options), 'done');
  }
}
