import { randomChance, randomInt, SeededRandom } from '@skerry/base';

const planSalt = 131 * 2 ** 33;
const upgradedShare = 0.4;

/** Some worlds start as an upgraded cluster. */
export function drawFinalization(seed: number, isForced: boolean = false): { readonly finalizeShare?: number } {
  const random = new SeededRandom(seed + planSalt);
  const isUpgraded = randomChance(random, upgradedShare);
  return isUpgraded || isForced ? { finalizeShare: randomInt(random, 0, 90) / 100 } : {};
}
