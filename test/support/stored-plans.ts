import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

/** The directories in `test/plans`. `npm test` runs `core`, and CI runs `ci` too. */
export const planTiers = ['core', 'ci', 'release', 'soak'] as const;
export type PlanTier = (typeof planTiers)[number];

/** A simulator plan as JSON. Its seed determines every random choice during the run. */
export interface PlanJson {
  readonly seed: number;
  /** The options of `npm run sim`, without their dashes. */
  readonly options: readonly string[];
}

/** The file `test/plans/TIER/NAME.json`. */
export interface StoredPlan {
  readonly tier: PlanTier;
  readonly name: string;
  /** Events from the simulator's `sometimes.ts` that the run must reach, so that it keeps testing them. */
  readonly reaches: readonly string[];
  /** Any other reason to keep the plan, such as the violation that it once found. */
  readonly note?: string;
  readonly plan: PlanJson;
}

/** The stored plans of a repository. */
export class PlanStore {
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  list(tiers: readonly PlanTier[] = planTiers): StoredPlan[] {
    return tiers.flatMap((tier) => {
      const directory = join(this.#root, 'test', 'plans', tier);
      const files = existsSync(directory) ? readdirSync(directory).filter((file) => file.endsWith('.json')) : [];
      return files.sort().map((file) => ({
        ...(JSON.parse(readFileSync(join(directory, file), 'utf8')) as Omit<StoredPlan, 'tier' | 'name'>),
        tier,
        name: basename(file, '.json'),
      }));
    });
  }

  listInCi(): StoredPlan[] {
    return this.list(['core', 'ci']);
  }

  /** Writes each field of the plan on one line, which keeps the files short. */
  save(stored: StoredPlan): void {
    const { reaches, note, plan } = stored;
    const fields = Object.entries(plan).map(([name, value]) => `    "${name}": ${JSON.stringify(value)}`);
    const head = JSON.stringify({ reaches, note }, null, 2).slice(0, -'\n}'.length);
    const path = join(this.#root, pathOf(stored));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `${head},\n  "plan": {\n${fields.join(',\n')}\n  }\n}\n`);
  }

  remove(stored: StoredPlan): void {
    rmSync(join(this.#root, pathOf(stored)));
  }
}

/** Returns the plan's path from the repository's root. */
export function pathOf({ tier, name }: StoredPlan): string {
  return `test/plans/${tier}/${name}.json`;
}
