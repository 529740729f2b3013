import type { ReplicaId } from '@skerry/base';
import type { Machine } from '@skerry/testing/internal';
import type { Replica } from '../age/replicas.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';

type Positions = ReadonlyMap<ReplicaId, number>;

/** What one life of a region has really applied in one partition. */
interface Life {
  /** By the length of its own log: the positions that it had when it was first seen with that length. */
  readonly byHead: Map<number, Positions>;
  readonly highest: Map<ReplicaId, number>;
}

/**
 * Compares the positions by which a region trims logs and collects tombstones with what the other regions really have.
 * Such a position claims that every active region, in the life that is on record, had applied that far before it wrote
 * anything that this region lacks. I11 depends on that claim.
 */
export class StablePositionChecker {
  readonly violations: RunViolation[] = [];
  readonly #system: System;
  /** By hash range and log ID. */
  readonly #lives: Map<string, Life> = new Map();
  /** The applied index at which each replica was last observed. */
  readonly #observed: WeakMap<Replica, number> = new WeakMap();

  constructor(system: System) {
    this.#system = system;
    // A region's state is observed before its frames leave, so no report is ahead of the observations.
    for (const world of system.worlds) {
      const earlier = world.onLinkEffects;
      world.onLinkEffects = (machine) => {
        earlier(machine);
        this.#observe(machine);
      };
    }
  }

  #observe({ name, core }: Machine): void {
    for (const replica of core?.replicasForTests ?? []) {
      const { applied } = replica.state.header;
      if (!replica.hasState || this.#observed.get(replica) === applied) continue;
      this.#observed.set(replica, applied);
      this.#record(replica);
      const problem = this.violations.length === 0 ? this.#falseClaimOf(replica) : null;
      if (problem === null) continue;
      const atMs = Math.round(this.#system.queue.nowMs);
      this.violations.push({ invariant: 'I11', message: `at ${atMs} ms, ${name} ${problem}` });
    }
  }

  #record({ id, state: { header, regions } }: Replica): void {
    const name = `${this.#rangesOf(id, header.split.modulus).at(-1)}/${header.origin}`;
    const life: Life = this.#lives.get(name) ?? { byHead: new Map(), highest: new Map() };
    this.#lives.set(name, life);
    const positions = regions.positions();
    const head = regions.applied(header.origin);
    if (!life.byHead.has(head)) life.byHead.set(head, positions);
    for (const [log, position] of positions) life.highest.set(log, Math.max(position, life.highest.get(log) ?? 0));
  }

  /** Names the hash ranges from which splits have produced this one, and then the range itself. Both halves inherit all positions. */
  #rangesOf(id: number, modulus: number): string[] {
    const { partitionCount } = this.#system.plan;
    if (modulus <= partitionCount) return [`${id % partitionCount}`];
    return [...this.#rangesOf(id, modulus / 2), `${id % modulus} of ${modulus}`];
  }

  #falseClaimOf({ id, state: { header, regions } }: Replica): string | null {
    if (header.stable !== undefined) this.#system.sometimes.saw('stable position checked');
    for (const { region, report } of regions.activeRegions()) {
      const lives = this.#rangesOf(id, header.split.modulus).flatMap(
        (range) => this.#lives.get(`${range}/${report?.origin}`) ?? [],
      );
      const missingEntry = report === null ? 1 : regions.applied(report.origin) + 1;
      const [atMissingEntry] = lives.flatMap(({ byHead }) => byHead.get(missingEntry) ?? []);
      const known = atMissingEntry === undefined ? lives.map(({ highest }) => highest) : [atMissingEntry];
      for (const [log, claimed] of [...(header.stable ?? []), ...(report?.positions ?? [])]) {
        const real = Math.max(0, ...known.map((positions) => positions.get(log) ?? 0));
        if (real >= claimed) continue;
        const when = atMissingEntry === undefined ? 'so far' : `when it wrote entry ${missingEntry}, which is missing`;
        return `counts ${region} (log ${report?.origin}) at position ${claimed} of log ${log} in partition ${id}, but it had reached ${real} ${when}`;
      }
    }
    return null;
  }
}
