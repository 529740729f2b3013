import type { NodeStatus, RegionStatus } from '@skerry/replica';
import { slowDiskMs } from '../status-changes.ts';

/** The state of a node from which its events are derived. */
export interface Observation {
  readonly status: NodeStatus;
  readonly regions: readonly RegionStatus[];
  /** The regions that count toward a majority of regions. These are not Raft voters. */
  readonly votingRegions: readonly string[];
  /** Null if the links between regions do not use NATS. */
  readonly isNatsConnected: boolean | null;
  /** How long the oldest unfinished disk write has been waiting; 0 if none is. */
  readonly storagePendingMs: number;
}

type Fault =
  | 'nodeDown'
  | 'regionDown'
  | 'regionIndirect'
  | 'evicted'
  | 'noQuorum'
  | 'natsDown'
  | 'diskFull'
  | 'diskStalled';

/**
 * `subject` names a node or a region. It is empty if the change concerns the observing node or the voting regions.
 * `active` is true if a fault began or a member joined, and false if the fault ended or the member left.
 */
export type Change =
  | { readonly kind: Fault | 'member'; readonly subject: string; readonly active: boolean }
  | { readonly kind: 'elected'; readonly subject: string; readonly partitions: readonly number[] }
  | { readonly kind: 'voters'; readonly subject: ''; readonly regions: readonly string[] }
  | { readonly kind: 'started'; readonly subject: '' };

/** `ageMs` replaces a timestamp, so that events of nodes with different clocks can be ordered. */
export type NodeEvent = Change & { readonly id: number; readonly ageMs: number };

export const observeEveryMs = 500;
const eventsMax = 500;

/** The recent events of one node, for the console's timeline. They are kept in memory, so a restart clears them. */
export class EventLog {
  readonly #events: { readonly id: number; readonly atMs: number; readonly change: Change }[] = [];
  /** The last observed state of each fault, and whether its start was logged. */
  #faults = new Map<string, { readonly isActive: boolean; readonly isLogged: boolean }>();
  /** The last known leader and term of each partition. */
  readonly #leaders = new Map<number, string>();
  #members: readonly string[] = [];
  #votingRegions = '';

  constructor(nowMs: number) {
    this.#add({ kind: 'started', subject: '' }, nowMs);
  }

  get lastId(): number {
    return this.#events.at(-1)?.id ?? 0;
  }

  /** Returns the events that follow `afterId`, oldest first. */
  since(afterId: number, nowMs: number): NodeEvent[] {
    return this.#events
      .filter(({ id }) => id > afterId)
      .map(({ id, atMs, change }) => ({ ...change, id, ageMs: Math.round(nowMs - atMs) }));
  }

  observe(observation: Observation, nowMs: number): void {
    const changes = [
      ...this.#memberChanges(membersOf(observation.status)),
      ...this.#faultChanges(observation),
      ...this.#elections(observation.status),
      ...this.#voterChanges(observation.votingRegions),
    ];
    for (const change of changes) this.#add(change, nowMs);
  }

  #add(change: Change, atMs: number): void {
    this.#events.push({ id: this.lastId + 1, atMs, change });
    if (this.#events.length > eventsMax) this.#events.shift();
  }

  /**
   * A starting node is not connected to anything yet, so a fault that is active when first observed logs no event, nor
   * does its end.
   */
  #faultChanges(observation: Observation): Change[] {
    const changes: Change[] = [];
    const before = this.#faults;
    this.#faults = new Map();
    for (const [kind, subject, isActive] of faultsOf(observation)) {
      const key = `${kind} ${subject}`;
      const known = before.get(key) ?? { isActive, isLogged: false };
      const isChanged = known.isActive !== isActive;
      if (isChanged && (isActive || known.isLogged)) changes.push({ kind, subject, active: isActive });
      this.#faults.set(key, isChanged ? { isActive, isLogged: isActive } : known);
    }
    return changes;
  }

  #memberChanges(members: readonly string[]): Change[] {
    const before = this.#members;
    if (members.length === 0) return [];
    this.#members = members;
    if (before.length === 0) return [];
    return [...new Set([...before, ...members])]
      .filter((node) => before.includes(node) !== members.includes(node))
      .map((subject) => ({ kind: 'member', subject, active: members.includes(subject) }));
  }

  #elections({ node, partitions }: NodeStatus): Change[] {
    const won = new Map<string, number[]>();
    for (const { partition, leader, term, role } of partitions) {
      if (leader === null) continue;
      const before = this.#leaders.get(partition);
      const now = `${leader} ${term}`;
      this.#leaders.set(partition, now);
      // Skip the first known leader unless it is this node, because a starting node learns of leaders that were elected
      // long ago. Also skip partitions that this node does not host (role `elsewhere`): it sees none of their
      // elections.
      if (before === now || (before === undefined && leader !== node) || role === 'elsewhere') continue;
      won.set(leader, [...(won.get(leader) ?? []), partition]);
    }
    return Array.from(won, ([subject, ids]) => ({ kind: 'elected', subject, partitions: ids }));
  }

  #voterChanges(regions: readonly string[]): Change[] {
    const before = this.#votingRegions;
    this.#votingRegions = regions.join();
    return before === '' || before === this.#votingRegions ? [] : [{ kind: 'voters', subject: '', regions }];
  }
}

/** True if the passage of time alone can change the node's state, as when an election, a sync or another region times out. */
export function isUnsettled({ status, regions, isNatsConnected, storagePendingMs }: Observation): boolean {
  if (storagePendingMs > 0 || regions.length > 1 || isNatsConnected !== null) return true;
  return status.partitions.some(({ role, leader, quorum }) => role !== 'elsewhere' && (leader === null || !quorum));
}

/** The nodes of the region, which are the members of partition 0 because every node hosts that partition. */
function membersOf({ partitions: [first] }: NodeStatus): string[] {
  return [...(first?.voters ?? []), ...(first?.learners ?? [])];
}

function* faultsOf(observation: Observation): Generator<readonly [kind: Fault, subject: string, isActive: boolean]> {
  const { status, regions, isNatsConnected, storagePendingMs } = observation;
  const peers: readonly string[] = status.peers;
  for (const node of membersOf(status)) if (node !== status.node) yield ['nodeDown', node, !peers.includes(node)];
  const hosted = status.partitions.filter(({ role }) => role !== 'elsewhere');
  if (hosted.length > 0) yield ['noQuorum', '', hosted.some(({ quorum }) => !quorum)];
  if (isNatsConnected !== null) yield ['natsDown', '', !isNatsConnected];
  for (const { region, state, indirect } of regions) {
    if (state === 'self') continue;
    yield ['evicted', region, state === 'evicted'];
    if (state !== 'evicted') yield ['regionDown', region, state === 'down'];
    // A relayed region that goes down has not regained its direct link.
    if (state === 'up') yield ['regionIndirect', region, indirect !== undefined];
  }
  yield ['diskFull', '', status.storageFull];
  yield ['diskStalled', '', storagePendingMs >= slowDiskMs];
}
