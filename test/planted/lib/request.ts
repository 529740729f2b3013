import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { planTiers, type PlanTier } from '../../support/stored-plans.ts';
import type { PlantedBug } from './bug.ts';
import { optionsOfName } from './plan-names.ts';

export const usage = `usage: npm run planted -- [NAME…] [--plans] [--workers N | --compile | --list]
       npm run planted -- [NAME…] [--plans] --find [--with OPTIONS] [--like PLAN] [--seconds N] [--in PATH]…
       npm run planted -- --reach EVENT… [--with OPTIONS] [--like PLAN] [--seconds N] [--tier TIER]
       npm run planted -- --repair [--seconds N] [--tier TIER]
       npm run planted -- --prune

Applies each mutation, and runs the stored plan or the test that it names. Also maintains the plans in test/plans.

  NAME…           only these mutations, where * matches any text (default: all)
  --plans         only the mutations that name a plan
  --workers N     test N mutations concurrently (default: one per core, and one with --find)
  --compile       only check that each mutation applies and compiles
  --list          list the mutations

  --find          find a plan that catches each mutation, store it, and update the mutation's entry;
                  for a mutation that names a test, print a test of the same file that catches it
  --in PATH       search the deterministic tests in this file or directory instead
  --reach EVENT   find and store a plan that reaches this event; repeat the flag for several events
  --repair        find plans for the events that stored plans no longer reach
  --prune         remove the plans that have no events, no note and no mutation

  --with OPTIONS  draw plans with these simulator options, such as bank+splits or any (default: those of the previous plan)
  --like PLAN     also try this stored plan with other seeds (default: the plan that the mutation names)
  --seconds N     the time limit of each search (default: 60)
  --tier TIER     ${planTiers.join(', ')} (default: ci for --reach, and all for --repair)

Exit code: 0 on success, 1 if a mutation survived or could not be tested or an event was not reached, 2 for invalid arguments.`;

/** The flags that select an action, each with the search flags that it accepts. */
const actions = {
  help: [],
  list: [],
  compile: [],
  prune: [],
  find: ['with', 'like', 'seconds', 'in'],
  reach: ['with', 'like', 'seconds', 'tier'],
  repair: ['seconds', 'tier'],
} as const;
type Action = keyof typeof actions;

export interface Request {
  readonly action: Action | 'run';
  readonly mutations: readonly PlantedBug[];
  readonly workerCount: number;
  readonly testPaths: readonly string[];
  readonly events: readonly string[];
  readonly options: readonly string[] | null;
  readonly like: string | null;
  readonly tier: PlanTier | null;
  readonly timeMs: number;
}

const [flag, text, texts] = [{ type: 'boolean' }, { type: 'string' }, { type: 'string', multiple: true }] as const;
const actionOptions = { help: flag, list: flag, compile: flag, prune: flag, find: flag, reach: texts, repair: flag };
const searchOptions = { with: text, like: text, seconds: text, tier: text, in: texts };

/** Throws if the arguments are invalid. */
export function parseRequest(args: string[], all: readonly PlantedBug[]): Request {
  const options = { ...actionOptions, ...searchOptions, plans: flag, workers: text };
  const { values, positionals } = parseArgs({ args, allowPositionals: true, options });
  const [action, second] = (Object.keys(actions) as Action[]).filter((name) => name in values);
  if (second !== undefined) throw new Error(`--${action} and --${second} cannot be combined.`);
  const accepted: readonly string[] = action === undefined ? [] : actions[action];
  const stray = Object.keys(searchOptions).find((name) => name in values && !accepted.includes(name));
  if (stray !== undefined) throw new Error(`--${stray} does not apply to this action.`);
  const tier = planTiers.find((name) => name === values.tier) ?? null;
  if (tier === null && values.tier !== undefined) throw new Error(`"${values.tier}" is not a tier.`);
  return {
    action: action ?? 'run',
    mutations: select(all, positionals).filter(({ caughtBy }) => values.plans !== true || caughtBy.kind === 'plan'),
    workerCount: positiveInteger('--workers', values.workers ?? `${action === 'find' ? 1 : availableParallelism()}`),
    testPaths: values.in ?? [],
    events: values.reach ?? [],
    options: values.with === undefined ? null : optionsOfName(values.with),
    like: values.like ?? null,
    tier,
    timeMs: 1_000 * positiveInteger('--seconds', values.seconds ?? '60'),
  };
}

function select(all: readonly PlantedBug[], patterns: readonly string[]): readonly PlantedBug[] {
  const selected = patterns.flatMap((pattern) => {
    const expression = new RegExp(`^${pattern.replaceAll('*', '.*')}$`);
    const found = all.filter(({ name }) => expression.test(name));
    if (found.length === 0) throw new Error(`No mutation is named "${pattern}". Use --list to see the names.`);
    return found;
  });
  return patterns.length === 0 ? all : [...new Set(selected)];
}

function positiveInteger(name: string, value: string): number {
  if (!/^[1-9]\d{0,8}$/.test(value)) throw new Error(`${name} must be a positive integer, not "${value}".`);
  return Number(value);
}
