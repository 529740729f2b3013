import { assertPresent } from '@skerry/base';
import { isTombstone } from '@skerry/crdt';
import type { RegionStatus } from '@skerry/replica';
import type { Links, Machine } from '@skerry/testing/internal';
import { membersOf, replicasIn, type Replica } from '../age/replicas.ts';
import { difference, unsettledIn } from '../liveness.ts';
import { holdersIn, holds } from '../placement.ts';
import { partitionCountIn } from '../splits.ts';
import type { System } from '../system.ts';
import { isFinalized } from '../upgrade.ts';
import type { World } from '../world.ts';

/** A stopped region, with the final state of its partitions. */
export interface DeadRegion {
  readonly world: World;
  readonly replicas: readonly Replica[];
  readonly state: 'down' | 'evicted';
}

export interface Situation {
  readonly links: Links;
  readonly live: readonly World[];
  readonly dead: DeadRegion | null;
  /** The time of the first entry in this partition's log that some region may lack. Without it, no region may lack one. */
  readonly writtenMs?: (world: World, partition: number) => number;
}

/** A report crosses up to seven links, and each may hold it for one beat. */
const reportDelayMsMax = 2_500;

/** Describes a log entry or tombstone that a replica still stores, or returns null. */
export function leftoverIn(worlds: readonly World[]): string | null {
  for (const { name, replica } of replicasIn(worlds)) {
    const { state } = replica;
    for (const { key: storageKey } of state.store.scan(state.keys)) {
      const key = storageKey.slice(state.keys.from.length);
      if (key.startsWith('g/')) return `${name} keeps the log record ${key}`;
      const record = key.startsWith('k/') ? state.read(key.slice(2)) : null;
      if (key.startsWith('v/') || (record !== null && isTombstone(record.value)))
        return `${name} keeps the tombstone ${key}`;
    }
  }
  return null;
}

/** Describes a value whose expiry or final deletion is due within `ms`, or returns null. A region logs that without any client. */
export function expiringIn(worlds: readonly World[], ms: number): string | null {
  for (const { name, replica } of replicasIn(worlds)) {
    const { state, nodeContext, proposals } = replica;
    const hiddenUntilMs = Math.ceil(proposals.clusterMs() + ms - nodeContext.options.timing.tombstoneKeepMs);
    const [due] = [
      ...state.values.expiry.waitingKeys(Math.ceil(nodeContext.clocks.wallMs() + ms), 1),
      ...state.values.expiry.hiddenKeys(hiddenUntilMs, 1),
    ];
    if (due !== undefined) return `${name} has yet to remove ${due.key}`;
  }
  return null;
}

/** Describes an ended log that a replica has not retired, or returns null. */
export function unretiredLogIn({ live, dead }: Situation): string | null {
  const current = [...live.flatMap(partitionsOf), ...(dead?.replicas ?? [])];
  for (const { name, replica } of replicasIn(live)) {
    const headers = current.filter(({ id }) => id === replica.id).map(({ state }) => state.header);
    // A log without entries may be known to only some regions, until they have retired it.
    for (const [log, { region }] of live.flatMap((world) => [
      ...(partitionsOf(world)[replica.id]?.state.header.origins ?? []),
    ]))
      if (headers.every(({ origin }) => origin !== log) && replica.state.header.retired?.logs.has(log) !== true)
        return `${name} has not retired the ended log ${log} of ${region}`;
  }
  return null;
}

/** Compares every node's status of every other region with the true links and positions. Describes a difference, or returns null. */
export function falseStatusIn(system: System, situation: Situation): string | null {
  const { live, dead } = situation;
  const listed = [...live, ...(dead === null ? [] : [dead.world])].map(({ region }) => region).sort();
  for (const world of live) {
    for (const machine of membersOf([world])) {
      const { name, core } = machine;
      const statuses = core?.status.regions() ?? [];
      const names = statuses.map(({ region }) => region).sort();
      if (names.join() !== listed.join()) return `${name} lists ${names.join(' ')}, not ${listed.join(' ')}`;
      for (const status of statuses.filter(({ state }) => state !== 'self')) {
        const pair = { machine, from: world, to: system.world(status.region), status };
        const problem = falseState(pair, situation) ?? falseProgress(pair, situation);
        if (problem !== null)
          return `${name} reports ${JSON.stringify({ ...status, nodes: undefined })}, but ${problem}`;
      }
    }
  }
  return null;
}

interface Pair {
  readonly machine: Machine;
  readonly from: World;
  readonly to: World;
  readonly status: RegionStatus;
}

function falseState({ from, to, status }: Pair, { links, live, dead }: Situation): string | null {
  const state = to === dead?.world ? dead.state : 'up';
  if (status.state !== state) return `it is ${state}`;
  const isIndirect = state === 'up' && !links.works(from.region, to.region);
  if (isIndirect !== (status.indirect !== undefined)) return `it is ${isIndirect ? '' : 'not '}indirect`;
  if (status.indirect === undefined) return null;
  let last = from.region;
  for (const next of [...status.indirect.via, to.region]) {
    if (!live.some(({ region }) => region === next) || !links.works(last, next))
      return `${last} does not reach ${next}`;
    last = next;
  }
  return null;
}

function falseProgress({ machine, from, to, status }: Pair, { dead, writtenMs }: Situation): string | null {
  if (status.state === 'evicted') return null;
  const ageMsOf = (world: World, partition: number): number =>
    Math.round(from.queue.nowMs - (writtenMs?.(world, partition) ?? 0));
  // Wall clocks and responses are rounded to milliseconds.
  const isTrueAge = (ms: number | null | undefined, count: number, ageMs: number): boolean =>
    count === 0 ? ms === 0 : typeof ms === 'number' && ms >= ageMs - reportDelayMsMax && ms <= ageMs + 2;
  let writes = 0;
  let oldestMs = 0;
  for (const { id, state: own } of partitionsOf(from)) {
    const other = assertPresent((to === dead?.world ? dead.replicas : partitionsOf(to))[id], 'a partition').state;
    const unacknowledged = own.regions.applied(own.header.origin) - other.regions.applied(own.header.origin);
    const [head, applied] = [other.regions.applied(other.header.origin), own.regions.applied(other.header.origin)];
    writes += unacknowledged;
    if (unacknowledged > 0) oldestMs = Math.max(oldestMs, ageMsOf(from, id));
    // A node lists the partitions that it hosts, but counts the unconfirmed writes of all.
    if (!holds(machine, id)) continue;
    const reported = status.partitions.find(({ partition }) => partition === id);
    if (reported?.head !== head || reported.applied !== applied || reported.unacknowledged !== unacknowledged)
      return `partition ${id} has ${JSON.stringify({ head, applied, unacknowledged })}`;
    if (reported.lagMs === null || !isTrueAge(reported.lagMs, head - applied, ageMsOf(to, id)))
      return `partition ${id} lacks ${head - applied} entries of ${ageMsOf(to, id)} ms ago`;
  }
  // Balancing transfers leaders without any fault. A node that lacks one for that moment must report the count as unknown.
  if (status.unconfirmed?.writes === null && lacksLeader(machine)) return null;
  const isTrue = status.unconfirmed?.writes === writes && isTrueAge(status.unconfirmed.oldestMs, writes, oldestMs);
  return isTrue ? null : `it lacks ${writes} writes of ${oldestMs} ms ago`;
}

function lacksLeader(machine: Machine): boolean {
  return machine.core?.replicasForTests.some(({ id, canPropose }) => holds(machine, id) && !canPropose) === true;
}

/** One replica of each of the region's partitions. */
export function partitionsOf(world: World): readonly Replica[] {
  return Array.from({ length: partitionCountIn(world) }, (_, id) => {
    const [replica] = holdersIn(world, id).flatMap((name) => world.machine(name).core?.replicasForTests[id] ?? []);
    return assertPresent(replica, 'a running replica', { region: world.region, id });
  });
}

/** Describes why these regions would still commit something without any client, or returns null. */
export function unrestIn(system: System, live: readonly World[]): string | null {
  if (!membersOf(live).every(isFinalized)) return 'a node is not finalized';
  const count = system.plan.splits?.count ?? system.plan.partitionCount;
  const leasing = replicasIn(live).find(({ replica }) => replica.state.leases.hasExpired(2 ** 47));
  if (leasing !== undefined) return `${leasing.name} has a lease`;
  // The entries of a transaction that a lost region has sent only in part are discarded after 30 s.
  const holding = replicasIn(live).find(({ replica }) => !replica.state.regions.arrivals.isEmpty);
  if (holding !== undefined) return `${holding.name} holds back entries`;
  return live.map((world) => unsettledIn(world, count)).find((problem) => problem !== null) ?? difference(live, count);
}
