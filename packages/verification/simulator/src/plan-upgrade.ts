import { randomChance, randomInt, SeededRandom } from '@skerry/base';

const planSalt = 131 * 2 ** 33;
const upgradedShare = 0.4;

/**
 * Draws whether a run starts as an upgraded cluster at cluster version 0.3. With `isForced`, all other runs start at
 * version 0.4, 0.5 or 0.6, like a cluster that one of those releases has finalized.
 */
export function drawFinalization(
  seed: number,
  isForced: boolean = false,
): { readonly finalizeShare?: number; readonly initialRelease?: number } {
  const random = new SeededRandom(seed + planSalt);
  const isUpgraded = randomChance(random, upgradedShare);
  const finalizeShare = randomInt(random, 0, 90) / 100;
  if (isUpgraded) return { finalizeShare };
  return isForced ? { finalizeShare, initialRelease: randomInt(random, 4, 6) } : {};
}
