import { randomChance, randomInt, randomPick, randomShuffle, SeededRandom, type Random } from '@skerry/base';
import type { Rule } from './region.ts';
import { isOpen, keys, retention, World } from './world.ts';

const stepCount = 120;
const skews = [0, 0, 0, 3, -3, 30, -30, 100 * retention, -100 * retention];

interface Turn {
  readonly world: World;
  readonly random: Random;
  /** The regions that can reach each other at present. `at` and `other` are among them. */
  readonly group: readonly number[];
  readonly at: number;
  readonly other: number;
  readonly key: string;
}

/** The steps of a random schedule, each with its usual weight. */
const steps: readonly (readonly [number, (turn: Turn) => void])[] = [
  [6, write],
  [6, ({ world, at, key }) => world.read(at, key)],
  [3, retry],
  [1, ({ world, at }) => world.repeatRequests(at)],
  [6, ({ world, at }) => world.takeOver(at)],
  [1, ({ world, at }) => world.changeLeader(at)],
  [4, ({ world, at, key }) => world.region(at).collect(key)],
  [2, ({ world, random }) => (world.now += randomPick(random, [1, 5, 20, retention - 1, 2 * retention]))],
  [2, ({ world, at }) => world.raiseHorizon(at)],
  [4, repair],
  [3, ({ world, at }) => world.abandonRepair(at)],
  [6, deliverOneLog],
  [2, ({ world, at, other }) => world.report(other, at)],
  [4, ({ world, at }) => world.tasks.filter((task) => task.at === at).forEach((task) => world.resume(task))],
  [14, workForAWhile],
];

function write({ world, random, at, key }: Turn): void {
  const value = randomChance(random, 0.35) ? null : `v${world.writes.length}`;
  const expected = randomPick(random, [null, world.region(at).cells.get(key)?.value ?? null]);
  world.write(at, {
    key,
    value,
    hasIdempotencyKey: randomChance(random, 0.3),
    ...(randomChance(random, 0.5) && { expected }),
    ...(value !== null && randomChance(random, 0.25) && { expiresIn: 10 }),
  });
}

function retry({ world, random, at }: Turn): void {
  const open = world.writes.filter(isOpen);
  if (open.length === 0) return;
  const call = randomPick(random, open);
  world.retry(at, call, randomChance(random, 0.3) ? 'resolve' : call.request.kind);
}

/** The source need not be in the group, so that anti-entropy brings what the logs have not delivered. */
function repair({ world, random, at }: Turn): void {
  const source = randomPick(random, world.alive);
  if (source !== at) for (let left = randomInt(random, 1, 5); left > 0; left--) world.repair(source, at);
}

function deliverOneLog({ world, random, at }: Turn): void {
  const source = randomPick(random, world.alive);
  const origin = randomPick(random, [source, randomInt(random, 0, world.regions.length - 1)]);
  for (let left = randomPick(random, [1, 2, 100]); left > 0 && world.deliver(source, at, origin);) left--;
}

/** Runs the group without faults, and often stops just after a commit, when only one region has it. */
function workForAWhile({ world, random, group, at }: Turn): void {
  const region = world.region(at);
  const { prefix } = region;
  let left = randomPick(random, [30, 100, 300, 1_000]);
  const stopsAtCommit = randomChance(random, 0.5);
  world.connect(group, () => left-- <= 0 || (stopsAtCommit && region.prefix > prefix));
}

/** Runs one random schedule, and throws a `Violation` if the model breaks a guarantee. */
export function runSeed(seed: number, without: Rule | null): World {
  const random = new SeededRandom(seed);
  const regionCount = seed % 2 === 0 ? 3 : 5;
  const majority = (regionCount + 1) / 2;
  const world = new World(
    Array.from({ length: regionCount }, () => randomPick(random, skews)),
    without,
  );
  // Each run stresses other steps (swarm testing, Groce et al. 2012).
  const weighted = steps.flatMap(([weight, step]) =>
    Array.from({ length: weight * randomPick(random, [1, 1, 3]) }, () => step),
  );
  let group = world.alive;
  for (let count = 0; count < stepCount; count++) {
    const loses = world.alive.length > majority && randomChance(random, 0.008);
    if (loses) world.lose(randomPick(random, group));
    if (loses || randomChance(random, 0.15))
      group = randomShuffle(random, world.alive).slice(
        0,
        randomPick(random, [majority, majority, majority, regionCount]),
      );
    const [at, other] = [randomPick(random, group), randomPick(random, group)];
    const key = randomChance(random, 0.85) ? keys[0] : keys[1];
    randomPick(random, weighted)({ world, random, group, at, other, key });
  }
  world.finish();
  return world;
}
