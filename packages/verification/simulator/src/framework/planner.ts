import { randomChance } from '@skerry/base';
import type { Plan } from '../plan.ts';
import { basePlan } from './base-plan.ts';
import type { Hazard, Option } from './option.ts';
import { streamOf } from './streams.ts';

/** The requested options do not exist, or cannot run together. */
export class RefusedOptions extends Error {}

/** Returns the reason why two options cannot run together, or null if they can. */
export function refusalOf(a: Option, b: Option): string | null {
  return objectionOf(a, b) ?? objectionOf(b, a);
}

function objectionOf(option: Option, other: Option): string | null {
  if (option === other || option.accepts?.includes(other.name) === true) return null;
  if (option.kind === 'scenario') return `--${option.name} is a scripted scenario, with its own cluster and faults`;
  if (option.refusesWorkloads !== undefined && other.kind === 'workload') return option.refusesWorkloads;
  const [reason = null] = (other.causes ?? []).flatMap((hazard) => option.cannotTolerate?.[hazard] ?? []);
  return option.refuses?.[other.name] ?? reason;
}

/** Returns the named options in the order of the table. Throws {@link RefusedOptions} unless they can run together. */
export function select(table: readonly Option[], names: readonly string[]): Option[] {
  const unknown = names.find((name) => !table.some((option) => option.name === name));
  if (unknown !== undefined) throw new RefusedOptions(`--${unknown} is not an option of the simulator; see --help`);
  const chosen = table.filter(({ name }) => names.includes(name));
  for (const [at, a] of chosen.entries()) {
    for (const b of chosen.slice(at + 1)) {
      const reason = refusalOf(a, b);
      if (reason !== null) throw new RefusedOptions(`--${a.name} cannot run with --${b.name}: ${reason}`);
    }
  }
  return chosen;
}

/** Draws the plan of a seed with the named options of `table`. */
export function planFrom(table: readonly Option[], seed: number, names: readonly string[]): Plan {
  const chosen = complete(table, seed, select(table, names));
  const shaper = chosen.find((option) => option.shape !== undefined);
  const allows = (hazard: Hazard, cause = ''): boolean =>
    chosen.every(
      ({ cannotTolerate, accepts = [] }) => cannotTolerate?.[hazard] === undefined || accepts.includes(cause),
    );
  let plan: Plan = { ...basePlan(seed), options: chosen.map(({ name }) => name) };
  const take = (step: 'shape' | 'fit' | 'draw', option: Option): void => {
    const drawing = {
      random: streamOf(seed, `${step} ${option.name}`),
      isAlone: chosen.length === 1,
      isShaped: shaper !== undefined,
      allows: (hazard: Hazard) => allows(hazard, option.name),
    };
    plan = option[step]?.(plan, drawing) ?? plan;
  };
  if (shaper !== undefined) take('shape', shaper);
  // The most demanding options are first in the table, and have the last word.
  for (const step of ['fit', 'draw'] as const) for (const option of chosen.toReversed()) take(step, option);
  return {
    ...plan,
    faults: new Set([...plan.faults].filter((kind) => allows(kind))),
    link: { ...plan.link, faults: new Set([...plan.link.faults].filter((kind) => allows(kind))) },
  };
}

/**
 * Adds the options that the seed draws: any if none was requested, and workloads of the journal if only disturbances
 * were. The last workload of the table runs if no other does.
 */
function complete(table: readonly Option[], seed: number, requested: readonly Option[]): readonly Option[] {
  const chosen = [...requested];
  const hasWork = (): boolean => chosen.some(({ kind }) => kind !== 'disturbance');
  if (hasWork()) return chosen;
  const fits = (option: Option): boolean => chosen.every((other) => refusalOf(option, other) === null);
  for (const option of table.filter(({ usesJournal = false }) => usesJournal || requested.length === 0))
    if (randomChance(streamOf(seed, `choose ${option.name}`), option.chance) && fits(option)) chosen.push(option);
  const fallback = hasWork() ? null : table.findLast((option) => option.kind === 'workload' && fits(option));
  return table.filter((option) => option === fallback || chosen.includes(option));
}
