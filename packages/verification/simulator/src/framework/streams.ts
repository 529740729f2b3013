import { hashText, randomChance, SeededRandom } from '@skerry/base';

/** Returns the random stream that `name` owns in the run of `seed`. Draws from one stream never change another. */
export function streamOf(seed: number, name: string): SeededRandom {
  // A seed has 53 bits, and a hash only 32.
  return new SeededRandom((hashText(`${name} ${seed}`) >>> 11) * 2 ** 32 + (hashText(`${seed} ${name}`) >>> 0));
}

/** Keeps each of `kinds` with the given chance. Each has its own stream, so a new kind changes no other draw. */
export function someOf<Kind extends string>(random: SeededRandom, kinds: readonly Kind[], chance: number): Kind[] {
  const seed = random.uint32();
  return kinds.filter((kind) => randomChance(streamOf(seed, kind), chance));
}
