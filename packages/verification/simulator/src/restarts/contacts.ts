import { isWhole, membersOf } from '../fleet/region-state.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';
import type { Server } from './server.ts';

/** How long a link can fail before a region may count the other one as unreachable. */
const brokenMsMax = 8_000;
/** How long after a decision an agent may act on it, because it was paused. */
export const graceMs = 4_000;

/** A condition that is sampled, and that matters once it has lasted. */
class Streak {
  #sinceMs: number | null = null;
  /** When the condition last held, and when it had last held for long enough to matter. */
  heldMs: number = Number.NEGATIVE_INFINITY;
  matteredMs: number = Number.NEGATIVE_INFINITY;

  sample(holds: boolean, nowMs: number, msMin: number): void {
    this.#sinceMs = holds ? (this.#sinceMs ?? nowMs) : null;
    if (holds) this.heldMs = nowMs;
    if (nowMs - (this.#sinceMs ?? Number.POSITIVE_INFINITY) >= msMin) this.matteredMs = nowMs;
  }
}

/**
 * Records which agents could reach a quorum and each other's regions, which is the premise of I32. It reads the simulated faults and
 * the nodes, and never an instance's own view. Short faults excuse nothing.
 */
export class Contacts {
  readonly #system: System;
  /** How long an agent can be without a quorum before it may lose its patience, or a lease. */
  readonly #offlineMsMax: number;
  readonly #offline = new Map<Server, Streak>();
  /** By the names of both agents. */
  readonly #apart = new Map<string, Streak>();

  constructor(system: System, patienceMs: number) {
    this.#system = system;
    this.#offlineMsMax = patienceMs - 500;
  }

  sample(servers: readonly Server[]): void {
    const { worlds, queue, links } = this.#system;
    const unsteady = new Set<string>(worlds.filter((world) => !isWhole(world)).map(({ region }) => region));
    // An eviction deletes the claims of a region immediately, as the expiry of their leases would.
    const evicted = new Set(worlds.flatMap(evictedBy));
    const down = new Set(worlds.flatMap(unreachableFrom));
    const worldOf = (server: Server): World => worlds.find(({ region }) => region === server.region) as World;
    for (const server of servers) {
      streakOf(this.#offline, server).sample(
        !server.isConnected || unsteady.has(server.region) || evicted.has(server.region),
        queue.nowMs,
        evicted.has(server.region) ? 0 : this.#offlineMsMax,
      );
      for (const other of servers) {
        const [from, to] = [worldOf(server).region, worldOf(other).region];
        const isDown = down.has(`${from}|${to}`) || down.has(`${to}|${from}`);
        const isBroken = from !== to && (links?.isPrompt(from, to) !== true || unsteady.has(from) || unsteady.has(to));
        streakOf(this.#apart, pairOf(server, other)).sample(isDown || isBroken, queue.nowMs, isDown ? 0 : brokenMsMax);
      }
    }
  }

  /** True if the agent was without a quorum for long, or its region was evicted, at some time since `sinceMs`. */
  wasLost(server: Server, sinceMs: number): boolean {
    return streakOf(this.#offline, server).matteredMs >= sinceMs;
  }

  /** True if the agent was without a quorum, however briefly, at some time since `sinceMs`. */
  wasOffline(server: Server, sinceMs: number): boolean {
    return streakOf(this.#offline, server).heldMs >= sinceMs;
  }

  /** True if the regions of the agents could not reach each other at some time since `sinceMs`. */
  wereApart(one: Server, other: Server, sinceMs: number): boolean {
    return streakOf(this.#apart, pairOf(one, other)).matteredMs >= sinceMs;
  }
}

function pairOf(one: Server, other: Server): string {
  return `${one.host.name}|${other.host.name}`;
}

function streakOf<K>(streaks: Map<K, Streak>, key: K): Streak {
  const streak = streaks.get(key) ?? new Streak();
  streaks.set(key, streak);
  return streak;
}

/** The regions that a node of this region considers down or has evicted, as `FROM|TO`. */
function unreachableFrom(world: World): string[] {
  return membersOf(world).flatMap(({ core }) =>
    (core?.status.regions() ?? []).flatMap(({ region, state }) =>
      state === 'down' || state === 'evicted' ? [`${world.region}|${region}`] : [],
    ),
  );
}

/** The regions that some partition of this region has evicted. */
function evictedBy(world: World): string[] {
  return membersOf(world).flatMap(
    ({ core }) =>
      core?.replicasForTests.flatMap(({ state }) => state.regions.evictedRegions().map(({ region }) => region)) ?? [],
  );
}
