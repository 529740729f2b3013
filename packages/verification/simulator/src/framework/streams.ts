import { randomChance, type SeededRandom } from '@skerry/base';
import { streamOf } from '@skerry/testing/internal';

export { streamOf };

/** Keeps each of `kinds` with the given chance. Each has its own stream, so a new kind changes no other draw. */
export function someOf<Kind extends string>(random: SeededRandom, kinds: readonly Kind[], chance: number): Kind[] {
  const seed = random.uint32();
  return kinds.filter((kind) => randomChance(streamOf(seed, kind), chance));
}
