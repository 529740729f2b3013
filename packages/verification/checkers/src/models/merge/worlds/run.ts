import { randomChance, randomInt, randomPick, SeededRandom, type Random } from '@skerry/base';
import type { ValueType } from '../records.ts';
import { heal } from './heal.ts';
import { Broken, judgeNow } from './judge.ts';
import { steps, stepsBeyondLogs, type Dice, type StepKind } from './steps.ts';
import { World, type WorldOptions } from './world.ts';

/** The options and steps of one run of the model. */
export interface Plan {
  readonly options: WorldOptions;
  readonly steps: readonly (readonly [StepKind, Dice])[];
}

type Weights = Partial<Record<StepKind, number>>;

const always: Weights = { write: 10, pull: 10, deliver: 12 };
const states: Weights = { open: 8, page: 24 };
const lonelyNodes: Weights = { accept: 12, retry: 4, push: 4, promote: 8, cutNode: 3, replaceNode: 1 };
const troubles: Weights = {
  ...{ lose: 1, giveUp: 2, cutLog: 4, forget: 4, evict: 2, cutRegion: 2, backUp: 4, restore: 4, rest: 1 },
};

const allTypes: readonly ValueType[] = ['register', 'siblings', 'set', 'flag', 'counter', 'document'];

/**
 * Generates the plan for a seed. Each plan uses only some kinds of fault, but uses them often, so that they interact.
 */
export function planOf(seed: number): Plan {
  const random = new SeededRandom(seed);
  const some = (weights: Weights, probability: number): Weights =>
    Object.fromEntries(Object.entries(weights).filter(() => randomChance(random, probability)));
  const kinds = randomInt(random, 0, 2);
  const weights: Weights = {
    ...always,
    ...(kinds === 0 ? {} : states),
    ...(kinds === 1 ? {} : some(lonelyNodes, kinds === 0 ? 0.75 : 0.5)),
    ...some(troubles, randomInt(random, 1, 3) / 4),
  };
  if (weights.restore !== undefined) weights.backUp = troubles.backUp as number;
  const bag = Object.entries(weights).flatMap(([kind, weight]) =>
    Array.from({ length: weight }, () => kind as StepKind),
  );
  const options = optionsFrom(random);
  const length = randomInt(random, 6, 55);
  return { options, steps: Array.from({ length }, () => [randomPick(random, bag), diceFrom(random.uint32())]) };
}

/** Splits random bits into four numbers of six bits each. */
function diceFrom(bits: number): Dice {
  return [bits & 63, (bits >>> 6) & 63, (bits >>> 12) & 63, (bits >>> 18) & 63];
}

function optionsFrom(random: Random): WorldOptions {
  const types = randomInt(random, 0, 2) === 0 ? allTypes : [randomPick(random, allTypes), randomPick(random, allTypes)];
  return {
    regions: randomPick(random, [2, 2, 3, 3, 4, 5]),
    keys: randomInt(random, 1, 3),
    types,
    forgetsNotes: randomChance(random, 1 / 4),
    isSkewed: randomChance(random, 1 / 3),
    // Known limit: a region loses increments if it continues a running total that an earlier incarnation started.
    isTold: randomChance(random, 1 / 2) || types.includes('counter'),
  };
}

/**
 * Runs a plan, and checks the invariants after each step and after the final healing. Returns null if all of them hold.
 */
export function runPlan(plan: Plan, say: (sentence: string, kind: StepKind) => void = () => {}): Broken | null {
  const world = new World(plan.options);
  try {
    for (const [kind, dice] of plan.steps) {
      world.now++;
      if (stepsBeyondLogs.has(kind)) world.hasAllLogs = false;
      const sentence = steps[kind](world, dice);
      if (sentence !== null) say(sentence, kind);
      judgeNow(world);
    }
    heal(world);
    return null;
  } catch (error) {
    if (error instanceof Broken) return error;
    throw error;
  }
}
