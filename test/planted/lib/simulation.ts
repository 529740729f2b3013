import type { PlanJson } from '../../support/stored-plans.ts';
import { firstLine, realFailures, type Failure } from './result.ts';

/** A plan, or the seed and options from which the simulator draws one. */
export type PlanSource = { readonly plan: PlanJson } | { readonly seed: number; readonly options: readonly string[] };

export interface Simulation {
  readonly plan: PlanJson;
  readonly violations: readonly { readonly invariant: string; readonly message: string }[];
  /** The checks that ended without a verdict. */
  readonly unknown: readonly string[];
  /** How often the run reached each event that the simulator knows. */
  readonly sometimes: Readonly<Record<string, number>>;
}

export type Simulate = (source: PlanSource) => Promise<Simulation>;

/** The simulator does not know the options, or refuses their combination. */
export class OptionsError extends Error {}

/** Returns the violations that show a mutation, or null if there are none. Throws if the run failed for another reason. */
export function violationOf({ violations }: Simulation): Failure | null {
  const real = realFailures(
    violations.map(({ invariant, message }) => ({ by: invariant, message: firstLine(message) })),
  );
  const [first] = real;
  return first === undefined ? null : { by: [...new Set(real.map(({ by }) => by))].join(', '), message: first.message };
}

/** Describes why the run would fail as a test, or returns null. */
export function problemOf({ violations: [violation], unknown: [undecided] }: Simulation): string | null {
  if (violation !== undefined) return `${violation.invariant}: ${firstLine(violation.message)}`;
  return undecided === undefined ? null : `${undecided} could not be decided`;
}
