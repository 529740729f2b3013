import type { SeededRandom } from '@skerry/base';
import type { Counts } from '../clients/caller.ts';
import type { Journal } from '../clients/journal.ts';
import type { ClusterFaults } from '../faults/cluster-faults.ts';
import type { LinkFaultKind } from '../plan-regions.ts';
import type { FaultKind, Plan } from '../plan.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';

/** A fault, or an action of an operator, under which some guarantee of the product does not hold. */
export type Hazard =
  | FaultKind
  | LinkFaultKind
  /** A region loses acknowledged writes, because it is rebuilt, restored from a backup or removed. */
  | 'regionLoss'
  /** A region is restored without `--restored`, or all regions lose their data at once. */
  | 'unsafeRestore'
  /** Some regions do not know each other at the start. */
  | 'lateRegions';

/** One flag of `npm run sim`: a workload, a source of faults, a change of the topology, or a scripted scenario. */
export interface Option {
  /** The flag without its dashes. It also names the option's random streams. */
  readonly name: string;
  readonly help: string;
  /**
   * A `workload` makes calls, on keys of its own, and checks their results. A `disturbance` acts on the cluster under
   * any workload. A `scenario` starts its own nodes and faults and advances time itself, so it runs alone.
   */
  readonly kind: 'workload' | 'disturbance' | 'scenario';
  /** The chance that a seed without options includes this one. */
  readonly chance: number;
  /** The hazards without which the option would test nothing. */
  readonly causes?: readonly Hazard[];
  /** The reason for each hazard that is left out of the plan. An option that `causes` one of them is refused. */
  readonly cannotTolerate?: Readonly<Partial<Record<Hazard, string>>>;
  /** The reason for each other option, by name, that cannot run with this one. One side of a pair declares it. */
  readonly refuses?: Readonly<Record<string, string>>;
  /** The reason why this workload runs only with disturbances. */
  readonly refusesWorkloads?: string;
  /** The options, by name, that may run with this one although it is a scenario or cannot tolerate their hazards. */
  readonly accepts?: readonly string[];
  /** True for a workload that records its calls in the journal. */
  readonly usesJournal?: boolean;
  /** True for a disturbance that writes keys of its own, as every workload does. */
  readonly writesKeys?: boolean;
  /**
   * Planning step 1: draws the topology, settings and faults under which the option finds the most. A run has one
   * cluster, so only its first option in the table that has this step takes it.
   */
  shape?(plan: Plan, drawing: Drawing): Plan;
  /** Planning step 2: adds what the option needs of any cluster, such as regions, nodes, limits or time. */
  fit?(plan: Plan, drawing: Drawing): Plan;
  /** Planning step 3: adds the option's own section, for a topology that no longer changes. */
  draw?(plan: Plan, drawing: Drawing): Plan;
  /** Creates the option's part of a run. It is called at time 0, before the nodes start, and may import code lazily. */
  create?(run: Run): Workload | Promise<Workload>;
}

export interface Drawing {
  /** The stream of this option and planning step. */
  readonly random: SeededRandom;
  /** True if the run has no other option, so that nothing else disturbs the cluster. */
  readonly isAlone: boolean;
  /** True if some option has taken the step `shape`. Its choices should then change no more than necessary. */
  readonly isShaped: boolean;
  /** False if some option of the run cannot tolerate the hazard. The runner's own faults are left out automatically. */
  readonly allows: (hazard: Hazard) => boolean;
}

/** What the runner gives to each option. */
export interface Run {
  readonly system: System;
  /** The option's own stream. */
  readonly random: SeededRandom;
  readonly faults: FaultControl;
  /** The calls that the checkers of the key-value store examine. */
  readonly journal: Journal;
  readonly counts: Counts;
}

/** Lets an option keep the plan's random faults away from a step of its own, or cause one of them. */
export type FaultControl = Omit<ClusterFaults, 'start'>;

/**
 * An option's part of a run. The runner calls the phases in this order, and advances time while their promises are
 * pending. They wait with `sleep` and `until` of `time.ts`. An exception is reported as a crash.
 */
export interface Workload {
  /** Starts the work, once the nodes have started. The faults last until `safetyMs`, and until every `play` has resolved. */
  play?(): void | Promise<void>;
  /** Stops new calls and heals the workload's own faults, just before the runner heals the others. */
  stop?(): void;
  /** Completes the open calls and checks the recovery, concurrently with the other workloads. It causes no fault. */
  finish?(): void | Promise<void>;
  /** Examines the cluster once it has converged. It causes no fault. */
  verify?(): void | Promise<void>;
  /** Runs the last checks, which may cause faults. The workloads take turns, in the reverse order of the table. */
  check?(): void | Promise<void>;
  readonly violations?: readonly RunViolation[];
  /** The checks that reached their limits without a verdict. */
  readonly unknown?: readonly string[];
  /** The number of calls, apart from those in the journal. */
  readonly callCount?: number;
}
