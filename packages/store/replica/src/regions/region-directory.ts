import type { PartitionId, RegionId, ReplicaId } from '@skerry/base';
import type { Responder } from '../node/responder.ts';
import { dropCoveredMarks, dropRetiredLogs, sessionPositions } from '../offline/session-marks.ts';
import type { Places, PlacedReplica } from '../placement/places.ts';
import { receivingEveryMs, type LogBatch } from '../ports/link.ts';
import type { DirectoryEntry, Seen } from '../node/core-api.ts';
import type { RegionDirectoryEntry } from '../ports/link.ts';
import type { ControlOperation, LockRegionOperation, RegionStatus } from '@skerry/api';
import type { RegionRecord } from '../state/regions/region-record.ts';
import { isRemoved } from '../state/regions/removals.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { Parcel } from '../messages/parcel.ts';
import { linkSilenceMs } from '../node/traffic/region-timing.ts';
import { isDataFrame, partitionOfFrame, tryDecodeLinkFrame } from './frames/link-message.ts';
import { partitionCountMax, rankOf, toClientForm, sliceOf } from '../state/splits/slice.ts';
import { ReplicationProgress } from './progress.ts';
import { Synchronization } from './synchronization.ts';
import { compareStamps } from '@skerry/crdt';
import type { Admin } from '../members/admin.ts';
import { refusalOfRole, roleOrder } from './voters/role-orders.ts';
import { roleOf } from '../state/regions/region-roles.ts';
import { LockRegions } from './lock-regions.ts';
import { removeRegion } from './membership/region-removal.ts';
import type { Refusal } from '../node/refusals.ts';
import type { LinkedReplica } from './region-links.ts';

type RegionOperation = Extract<
  ControlOperation,
  { kind: 'regions' | 'addRegion' | 'addNonVoter' | 'setVoting' | 'evictRegion' | 'removeRegion' }
>;

type Voters = NonNullable<RegionDirectoryEntry['voters']>;

interface RegionDirectoryParts {
  readonly replicas: readonly LinkedReplica[];
  readonly places: Places<LinkedReplica & PlacedReplica>;
  readonly admin: Admin;
  readonly splitPolicy: { followRegion(region: RegionId, modulus: number): void };
  /** Returns the same object until the voters change. */
  readonly voters: () => Voters;
  readonly hasGlobalConditions: () => boolean;
}

const pollMs = 200;
/** A node that reaches no leader for this long is stranded. This is longer than an election takes. */
const strandedAfterMs = 1_500;

/**
 * One node's view of all regions. It reports them to the server, clients and operators, and routes their frames to the
 * partition leaders.
 */
export class RegionDirectory {
  readonly progress: ReplicationProgress;
  readonly synchronization: Synchronization;
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly LinkedReplica[];
  readonly #places: RegionDirectoryParts['places'];
  readonly #admin: Admin;
  readonly #splitPolicy: RegionDirectoryParts['splitPolicy'];
  readonly #lockRegions: LockRegions;
  readonly #voters: () => Voters;
  readonly #hasGlobalConditions: () => boolean;
  #reportedGlobalConditions = false;
  /** The voters in the last result of {@link takeIfChanged}. */
  #reportedVoters: Voters | null = null;
  /**
   * For each partition that this node does not host, the log positions that its replicas reported in their responses.
   */
  readonly #remotePositions: Map<PartitionId, Map<ReplicaId, number>> = new Map();
  /** When the peers were last told that data of each region is arriving. */
  readonly #receivingToldMs: Map<RegionId, number> = new Map();
  #isChanged = true;
  #seenVersion = 0;
  malformedCount = 0;
  /** The monotonic time at which this node could last reach a leader to forward frames to. */
  #leaderReachedAtMs: number;
  #isStranded = false;

  constructor(
    nodeContext: NodeContext,
    { replicas, places, admin, splitPolicy, voters, hasGlobalConditions }: RegionDirectoryParts,
  ) {
    this.#hasGlobalConditions = hasGlobalConditions;
    this.#voters = voters;
    this.#admin = admin;
    this.#splitPolicy = splitPolicy;
    this.#lockRegions = new LockRegions(nodeContext, replicas, admin);
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#places = places;
    this.#leaderReachedAtMs = nodeContext.now.monoMs;
    this.progress = new ReplicationProgress(nodeContext, { replicas, places });
    this.synchronization = new Synchronization(nodeContext, { replicas, places, progress: this.progress });
  }

  changed(): void {
    this.#isChanged = true;
  }

  /**
   * Other regions may send to any node. A node that they can reach, but that is partitioned from its own region,
   * reports itself as stranded so that they choose another node.
   */
  tick(): void {
    this.progress.tick();
    this.synchronization.tick();
    this.#lockRegions.tick();
    const { monoMs } = this.#nodeContext.now;
    if (this.#replicas.some((replica) => this.#reachesLeaderOf(replica))) this.#leaderReachedAtMs = monoMs;
    const isStranded = monoMs - this.#leaderReachedAtMs > strandedAfterMs;
    if (isStranded !== this.#isStranded) this.#isChanged = true;
    this.#isStranded = isStranded;
    if (this.#voters() !== this.#reportedVoters) this.#isChanged = true;
    if (this.#hasGlobalConditions() !== this.#reportedGlobalConditions) this.#isChanged = true;
  }

  /** Notes that a batch was applied, which advances the positions that sessions may have seen. */
  applied(): void {
    this.#seenVersion++;
  }

  /** Sets this region's members, which are announced to the other regions. */
  setMembers(members: readonly DirectoryEntry[]): void {
    this.#nodeContext.nodes = members
      .filter(({ peerUrl }) => peerUrl !== '')
      .map(({ node, peerUrl, clientUrl, adminUrl }) => ({ node, peerUrl, clientUrl, adminUrl }));
    this.#isChanged = true;
  }

  /** Returns all regions if they have changed since the last call, and otherwise null. */
  takeIfChanged(): readonly RegionDirectoryEntry[] | null {
    if (!this.#isChanged) return null;
    this.#isChanged = false;
    const voters = this.#voters();
    this.#reportedVoters = voters;
    this.#reportedGlobalConditions = this.#hasGlobalConditions();
    const own = {
      region: this.#nodeContext.options.region,
      self: true,
      ...(this.#isStranded && { stranded: true as const }),
      evicted: false,
      voters,
      ...(this.#reportedGlobalConditions && { hasGlobalConditions: true as const }),
      nodes: this.#nodeContext.nodes,
      urls: [],
    };
    const known = this.#records();
    const configured = this.#first.regionState.configuredRegions().filter(({ region }) => !known.has(region));
    return [
      own,
      ...Array.from(known.values(), ({ region, evicted, nodes, report }) => ({
        region,
        self: false,
        evicted,
        nodes,
        urls: this.#first.regionState.urlsOf(region),
        ...((nodes.length > 0 || report !== null || voters.regions.includes(region)) && {
          isEstablished: true as const,
        }),
        ...this.#rejectionOf(region),
      })),
      ...configured.map(({ region, urls }) => ({ region, self: false, evicted: false, nodes: [], urls })),
    ];
  }

  /** The region-log positions that this node's clients may have seen, for their session tokens. */
  seen(): Seen {
    const {
      restored: { writer: replica },
      slices,
    } = this.#nodeContext;
    return {
      version: this.#seenVersion,
      partitions: this.#replicas.map(({ id, state, slice, newerRemoteValues: readAhead }) => ({
        partition: id,
        positions: this.#places.isRemote(id)
          ? Array.from(this.#remotePositions.get(id) ?? [], ([origin, sequence]) => ({ origin, sequence }))
          : sessionPositions({ state, newerRemoteValues: readAhead }).map((one) =>
              toClientForm.position(one, rankOf(slice, slices.roots)),
            ),
        promoted: { replica, sequence: state.header.context.prefixEndOf(replica) },
      })),
    };
  }

  /** Records the positions that this node's clients have seen in partitions on other nodes. */
  recordRemotePositions(seen: Seen['partitions']): void {
    for (const { partition, positions } of seen) {
      let known = this.#remotePositions.get(partition);
      if (known === undefined) this.#remotePositions.set(partition, (known = new Map()));
      if (known.size > positions.length) {
        dropRetiredLogs(known, positions);
        dropCoveredMarks(known, positions);
      }
      for (const { origin, sequence } of positions) {
        if ((known.get(origin) ?? 0) >= sequence) continue;
        known.set(origin, sequence);
        this.#seenVersion++;
      }
    }
  }

  isRemoved(region: RegionId): boolean {
    return isRemoved(this.#first.state.header, region);
  }

  /** Counts data as a sign of life if the sender's beats are overdue. While they arrive, the data creates no extra work. */
  noteTraffic(from: RegionId, frame: Uint8Array): void {
    if (!isDataFrame(frame)) return;
    const { now, options } = this.#nodeContext;
    const replica = this.#replicaOf(partitionOfFrame(frame));
    const { links } = replica === null || !this.#places.isHosted(replica.id) ? this.#first : replica;
    const beatMs = links.heartbeats.of(from)?.atMs ?? now.monoMs;
    const isOverdue = now.monoMs - beatMs > linkSilenceMs(options.timing) / 2;
    if (isOverdue) this.receiving(from);
  }

  /** Data of the region is arriving ahead of its beats. Only this node sees that, so it tells its peers. */
  receiving(region: RegionId): void {
    const { now, routes, connected } = this.#nodeContext;
    if (!this.#records().has(region)) return;
    if (now.monoMs - (this.#receivingToldMs.get(region) ?? -Infinity) < receivingEveryMs / 2) return;
    this.#receivingToldMs.set(region, now.monoMs);
    routes.recordData(region);
    for (const peer of connected) this.#nodeContext.send(peer, { kind: 'receivingFrom', region });
  }

  /** Any node accepts a frame, and relays it to the leader of its partition. */
  receiveFrame(from: RegionId, frame: Uint8Array): void {
    const number = partitionOfFrame(frame);
    const replica = this.#replicaOf(number);
    if (replica === null) {
      if (number === null) this.malformedCount++;
      else this.#splitPolicy.followRegion(from, sliceOf(number, this.#nodeContext.slices.roots).modulus);
      return;
    }
    const leader = this.#places.leaderOf(replica.id);
    if (replica.isLeader) replica.links.receive(from, frame);
    else if (leader !== null)
      this.#nodeContext.send(leader, { kind: 'relay', partition: replica.id, region: from, frame, note: false });
  }

  /** Forwards the parcels for other regions, and returns those for this one. As on a direct link, their sender must be known. */
  receiveParcels(frame: Uint8Array): Parcel[] {
    const message = tryDecodeLinkFrame(frame);
    if (message?.kind !== 'parcels') {
      this.malformedCount++;
      return [];
    }
    for (const parcel of message.parcels)
      if (parcel.path.length > 0 && !this.isRemoved(parcel.from)) this.#nodeContext.link.forward(parcel);
    return message.parcels.filter(({ from, path }) => path.length === 0 && this.#records().has(from));
  }

  receiveEntries(batch: LogBatch): void {
    this.#replicaOf(batch.partition)?.links.onLogBatch(batch);
  }

  published(partition: PartitionId, origin: ReplicaId, last: number): void {
    this.#replicaOf(partition)?.links.onPublished(origin, last);
  }

  request(
    operation: RegionOperation | LockRegionOperation,
    timeoutMs: number | null,
    responder: Responder,
  ): Refusal | null {
    if (operation.kind === 'lockRegions' || operation.kind === 'setLockRegion')
      return this.#lockRegions.request(operation, timeoutMs, responder);
    if (operation.kind === 'regions') {
      responder.answer({ kind: 'regions', regions: this.status() });
      return null;
    }
    if (operation.kind === 'setVoting') return this.#setVoting(operation, timeoutMs, responder);
    const { region } = operation;
    if (operation.kind === 'removeRegion') {
      removeRegion(this.#first, this.#admin, { region, timeoutMs, responder });
      return null;
    }
    const before = this.#records().get(region);
    const evicted = operation.kind === 'evictRegion';
    const urls = evicted ? before?.urls : operation.urls;
    if (urls === undefined)
      return {
        code: 'REGION_UNKNOWN',
        detail: `region ${region} ${this.isRemoved(region) ? 'was removed' : 'is unknown'}`,
      };
    if (region === this.#nodeContext.options.region)
      return { code: 'BAD_REQUEST', detail: 'a region cannot add itself' };
    if (!this.#hasRoomFor(region))
      return {
        code: 'LIMIT_EXCEEDED',
        detail:
          'partitions have been split too many times to add another region; see docs/operations.md#split-partitions',
      };
    const choice = operation.kind === 'addNonVoter' ? { region, voting: false } : null;
    const refusal = choice === null ? null : refusalOfRole(this.#first, choice);
    if (refusal !== null) return refusal;
    const order = choice === null ? null : roleOrder(() => this.#first, choice);
    const isDone = (): boolean => {
      const record = this.#records().get(region);
      return (
        record?.evicted === evicted && (before === undefined || compareStamps(record.changedAt, before.changedAt) > 0)
      );
    };
    const change = { kind: 'regionSet', region, urls, nodes: null, evicted, changedAt: null } as const;
    // The role is committed first, so that the region is never known without it.
    const act = (): void => this.#admin.propose(order === null || order.isCommitted() ? change : order.command);
    this.#admin.retryUntil({
      isDone: () => isDone() && order?.isCommitted() !== false,
      act,
      timeoutMs,
      responder,
      pollMs,
    });
    return null;
  }

  /** Responds once this region has committed the role. The voter set follows in the background. */
  #setVoting(
    choice: Extract<RegionOperation, { kind: 'setVoting' }>,
    timeoutMs: number | null,
    responder: Responder,
  ): Refusal | null {
    const { region } = choice;
    if (region !== this.#nodeContext.options.region && !this.#records().has(region))
      return { code: 'REGION_UNKNOWN', detail: `region ${region} is unknown` };
    const refusal = refusalOfRole(this.#first, choice);
    if (refusal !== null) return refusal;
    const { command, isCommitted: isDone } = roleOrder(() => this.#first, choice);
    this.#admin.retryUntil({ isDone, act: () => this.#admin.propose(command), timeoutMs, responder });
    return null;
  }

  #roleOf(region: RegionId): Pick<RegionStatus, 'nonVoting'> {
    return roleOf(this.#first.state.header.roles, region).isVoting ? {} : { nonVoting: true };
  }

  status(): RegionStatus[] {
    const own: RegionStatus = {
      region: this.#nodeContext.options.region,
      state: 'self',
      ...this.#roleOf(this.#nodeContext.options.region),
      nodes: this.#nodeContext.nodes,
      clockOffsetMs: 0,
      synchronized: this.#nodeContext.isSynchronized,
      partitions: this.#places.hosted.map(({ id, state }) => {
        const applied = state.regions.applied(state.header.origin);
        return { partition: id, head: applied, applied, lagMs: 0, unacknowledged: 0 };
      }),
    };
    return [own, ...Array.from(this.#records().values(), (record) => this.#statusOf(record))];
  }

  #rejectionOf(region: RegionId): Pick<RegionDirectoryEntry, 'rejection'> {
    const rejection = this.#nodeContext.regionVersions.rejectionOf(region);
    return rejection === null ? {} : { rejection };
  }

  #hasRoomFor(region: RegionId): boolean {
    const { slices } = this.#nodeContext;
    const count = Math.max(slices.count, this.#replicas[0]?.state.header.split.wanted ?? 0);
    return this.#records().has(region) || count <= partitionCountMax(slices.roots, this.#records().size + 2);
  }

  #reachesLeaderOf({ id, isLeader }: LinkedReplica): boolean {
    const leader = this.#places.leaderOf(id);
    return isLeader || (leader !== null && this.#nodeContext.connected.has(leader));
  }

  #statusOf(record: RegionRecord): RegionStatus {
    const { region, evicted, nodes } = record;
    const isUp = this.#places.hosted.every(({ links }) => links.heartbeats.isUp(region));
    const via = isUp && !evicted ? this.#nodeContext.routes.lastRelaysTo(region) : [];
    return {
      region,
      state: evicted ? 'evicted' : isUp ? 'up' : 'down',
      ...(via.length > 0 && { indirect: { via } }),
      ...this.#roleOf(region),
      nodes,
      clockOffsetMs: this.progress.clockOffsetMs(region),
      unconfirmed: this.progress.unconfirmed(region),
      partitions: this.#places.hosted.map(({ state, links }) =>
        links.status(state.header.regions.get(region) ?? record),
      ),
    };
  }

  get #first(): LinkedReplica {
    return this.#replicas[0] as LinkedReplica;
  }

  #records(): ReadonlyMap<RegionId, RegionRecord> {
    return this.#replicas[0]?.state.header.regions ?? new Map();
  }

  /** `number` identifies a hash range (`Slice`). */
  #replicaOf(number: PartitionId | null): LinkedReplica | null {
    const id = number === null ? null : this.#nodeContext.slices.idOf(number);
    return id === null ? null : (this.#replicas[id] ?? null);
  }
}
