import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { StoredPlan } from '../../support/stored-plans.ts';
import type { PlantedBug } from './bug.ts';

/** Returns the source of a `bugs-*.ts` file in which the mutation names another plan, or null if it has no such entry. */
export function withPlan(source: string, mutation: string, plan: string): string | null {
  const entry = new RegExp(`(name: '${mutation}',(?:(?!caughtBy: )[^])*caughtBy: plan\\(')[^']*`);
  return entry.test(source) ? source.replace(entry, (_, head: string) => `${head}${plan}`) : null;
}

export function updateEntry(root: string, mutation: string, plan: string): void {
  const directory = join(root, 'test', 'planted');
  for (const file of readdirSync(directory).filter((name) => name.startsWith('bugs-'))) {
    const updated = withPlan(readFileSync(join(directory, file), 'utf8'), mutation, plan);
    if (updated !== null) return writeFileSync(join(directory, file), updated);
  }
  throw new Error(`Its entry was not found in test/planted. Set its caughtBy to plan('${plan}').`);
}

/** Returns the plans that have no events to reach, no note, and no mutation that names them. */
export function unneededPlans(plans: readonly StoredPlan[], mutations: readonly PlantedBug[]): StoredPlan[] {
  const named = new Set(mutations.flatMap(({ caughtBy }) => (caughtBy.kind === 'plan' ? [caughtBy.name] : [])));
  return plans.filter(({ name, reaches, note }) => reaches.length === 0 && note === undefined && !named.has(name));
}
