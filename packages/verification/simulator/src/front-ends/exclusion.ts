import type { RegionId } from '@skerry/base';
import { refusalOfGuardedWrite } from '@skerry/replica';
import type { Machine } from '@skerry/testing/internal';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';

/** The prefixes that get rules. Each has one counter, which only guarded writes change, and one key for leases and sessions. */
export const prefixes = ['', 'etcd/a/', 'etcd/a/b/', 'etcd/c/'] as const;
/** The beginning of the workload's keys under each prefix. */
export const stems: readonly string[] = prefixes.map((prefix) => prefix || 'etcd/');
export const counterKeys: readonly string[] = stems.map((stem) => `${stem}counter`);
export const lockKeys: readonly string[] = stems.map((stem) => `${stem}lock`);

/** A region's committed lock state when it was last observed. */
interface CommittedLocks {
  readonly life: World['firstLife'];
  readonly applied: number;
  /**
   * The lock keys for which the region accepts guarded writes, and (in `holds`) the keys that one of its leases holds.
   */
  readonly accepts: readonly string[];
  readonly holds: readonly string[];
}

/**
 * Checks that only a prefix's lock region accepts its guarded writes. It examines both the responses to clients and
 * each region's state.
 */
export class Exclusion {
  readonly violations: RunViolation[] = [];
  readonly #system: System;
  /** Every rule that an operator has tried to set. */
  readonly #assigned: { readonly prefix: string; readonly region: string | null }[] = [];
  readonly #standings: Map<RegionId, CommittedLocks> = new Map();
  /** The region that acknowledged each increment, by counter key and resulting count. */
  readonly #counts: Map<string, RegionId> = new Map();
  #hasEvicted = false;

  constructor(system: System) {
    this.#system = system;
    for (const world of system.worlds) {
      const earlier = world.onLinkEffects;
      world.onLinkEffects = (machine) => {
        earlier(machine);
        this.#observe(world, machine);
      };
      // A region that has evicted all others may respond before it sends anything to them.
      world.onAnswer = (machine) => this.#observe(world, machine);
    }
  }

  assigning(prefix: string, region: string | null): void {
    this.#assigned.push({ prefix, region });
  }

  /**
   * Records that a region applied a guarded write. `count` is the result of a successful increment, and null for other
   * writes.
   */
  accepted({ region, index }: World, key: string, count: number | null): void {
    const { plan, worlds, sometimes } = this.#system;
    const wasAlone = index === 0 && (plan.voters ?? plan.frontEnds)?.founders === 1;
    if (!this.#isExclusive(key)) return;
    if (!wasAlone && !this.#assigned.some((rule) => key.startsWith(rule.prefix) && rule.region === region))
      this.#report(`${region} accepted a guarded write of ${key}, which no rule ever assigned to it`);
    // A region that loses its data loses the increments that it had not replicated.
    if (count === null || worlds.some(({ firstLife }) => firstLife !== null)) return;
    const other = this.#counts.get(`${key} ${count}`);
    if (other !== undefined) this.#report(`both ${other} and ${region} incremented ${key} to ${count}`);
    this.#counts.set(`${key} ${count}`, region);
    if ((this.#counts.get(`${key} ${count - 1}`) ?? region) !== region) sometimes.saw('lock region moved');
  }

  /**
   * Returns true if exclusion is guaranteed for the key. Any eviction voids the guarantee, because the operators evict
   * only live regions.
   */
  #isExclusive(key: string): boolean {
    return (
      !this.#hasEvicted && !this.#assigned.some(({ prefix, region }) => key.startsWith(prefix) && region === 'any')
    );
  }

  /**
   * Records and checks a node's lock state. It runs before anything that the node has applied can reach a client or
   * another region.
   */
  #observe(world: World, { core }: Machine): void {
    const [replica] = core?.replicasForTests ?? [];
    if (replica === undefined) return;
    const { state, nodeContext } = replica;
    const known = this.#standings.get(world.region);
    if (known?.life === world.firstLife && known.applied >= state.applied) return;
    this.#hasEvicted ||= [...state.header.regions.values()].some(({ evicted }) => evicted);
    // A region applies no write until it has recorded its configured regions and, after a restore, has started a new
    // log.
    const isServing =
      nodeContext.options.regions.every(({ region }) => state.header.regions.has(region)) &&
      !nodeContext.restored.isRestoredLog(state.header.origin);
    const keys = isServing ? lockKeys : [];
    const isHeld = (key: string): boolean => {
      const lease = state.read(key)?.lease ?? null;
      return lease !== null && (state.leases.find(lease)?.ttlMs ?? 0) > 0;
    };
    const accepts = keys.filter((key) => refusalOfGuardedWrite(state, [{ key }]) === null);
    this.#standings.set(world.region, {
      life: world.firstLife,
      applied: state.applied,
      accepts,
      holds: keys.filter(isHeld),
    });
    for (const key of accepts) if (this.#isExclusive(key)) this.#checkOthers(world.region, key);
  }

  #checkOthers(region: RegionId, key: string): void {
    for (const [other, { life, accepts, holds }] of this.#standings) {
      if (other === region || life !== this.#system.world(other).firstLife) continue;
      if (accepts.includes(key)) this.#report(`both ${region} and ${other} accept guarded writes of ${key}`);
      else if (holds.includes(key))
        this.#report(`${region} accepts guarded writes of ${key}, which a lease of ${other} holds`);
    }
  }

  #report(message: string): void {
    if (this.violations.length < 20)
      this.violations.push({
        invariant: 'lock region',
        message: `at ${Math.round(this.#system.queue.nowMs)} ms, ${message}`,
      });
  }
}
