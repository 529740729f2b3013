import { randomBytes } from 'node:crypto';
import { SeededRandom } from '@skerry/base';

/** A pseudorandom generator with a cryptographically random seed, so that each start has a different sequence. */
export function cryptoRandom(): SeededRandom {
  return new SeededRandom(randomBytes(6).readUIntBE(0, 6));
}

/** Identifies one run of this node's process to its peers. */
export function randomProcessId(): string {
  return randomBytes(8).toString('hex');
}
