import type { Dot } from './dot.ts';
import type { Stamp } from './stamp.ts';

/** A 64-bit hash, as two unsigned 32-bit halves. */
export interface Digest {
  readonly high: number;
  readonly low: number;
}

/*
 * The state of the digest in progress: two parallel lanes of MurmurHash3's 32-bit mixing (Appleby 2011). Call `begin`,
 * add words, then call `finishInto`. The state is module-level because each write computes two digests, and allocating
 * an object for each would dominate their cost.
 */

let high = 0;
let low = 0;
let wordCount = 0;

export function beginDigest(): void {
  high = highSeed;
  low = lowSeed;
  wordCount = 0;
}

export function mixWord(word: number): void {
  wordCount++;
  high = stepHigh(high, word);
  low = stepLow(low, word);
}

/** Mixes in one word per UTF-16 code unit. */
export function mixText(text: string): void {
  let localHigh = high;
  let localLow = low;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    localHigh = stepHigh(localHigh, unit);
    localLow = stepLow(localLow, unit);
  }
  wordCount += text.length;
  high = localHigh;
  low = localLow;
}

/** Mixes in a safe integer as two words. */
export function mixNumber(value: number): void {
  mixHalves(value | 0, highHalf(value));
}

/** Takes halves, because V8 allocates a larger number that is passed to a function which it has not inlined. */
function mixHalves(lowWord: number, highWord: number): void {
  mixWord(lowWord);
  mixWord(highWord);
}

function highHalf(value: number): number {
  return Math.floor(value / 0x1_0000_0000) | 0;
}

export function mixStamp(stamp: Stamp | null): void {
  if (stamp === null) return mixWord(0x5eed);
  mixHalves(stamp.wallMs | 0, highHalf(stamp.wallMs));
  mixWord(stamp.counter);
  mixHalves(stamp.replica | 0, highHalf(stamp.replica));
}

export function mixDot(dot: Dot): void {
  mixHalves(dot.replica | 0, highHalf(dot.replica));
  mixNumber(dot.sequence);
}

export function mixBigInt(value: bigint): void {
  let rest = value;
  do {
    mixWord(Number(rest & 0xffff_ffffn));
    rest >>= 32n;
  } while (rest > 0n);
}

/** Adds the high and the low half of the digest, times `sign`, to those in `sum`. */
export function finishInto(sum: Uint32Array, sign: 1 | -1): void {
  const mixed = avalanche(high ^ wordCount);
  sum[0] = (sum[0] as number) + sign * mixed;
  sum[1] = (sum[1] as number) + sign * avalanche(low ^ wordCount ^ mixed);
}

/**
 * The digest of a single dot, or of one field of its write. It does not use the module's state, so it can be called while another digest is in
 * progress.
 */
export function dotDigest({ replica, sequence }: Dot, field = ''): Digest {
  const words = [replica | 0, Math.floor(replica / 0x1_0000_0000), sequence | 0, Math.floor(sequence / 0x1_0000_0000)];
  for (let at = 0; at < field.length; at++) words.push(field.charCodeAt(at));
  let localHigh = highSeed;
  let localLow = lowSeed;
  for (const word of words) {
    localHigh = stepHigh(localHigh, word);
    localLow = stepLow(localLow, word);
  }
  const mixed = avalanche(localHigh ^ words.length);
  return { high: mixed >>> 0, low: avalanche(localLow ^ words.length ^ mixed) >>> 0 };
}

const highSeed = 0x9747_b28c | 0;
const lowSeed = 0x1234_5678;

function stepHigh(state: number, word: number): number {
  return step(state, word, 0xcc9e_2d51, 0x1b87_3593);
}

function stepLow(state: number, word: number): number {
  return step(state, word, 0x239b_961b, 0xab0e_9789);
}

function step(state: number, word: number, first: number, second: number): number {
  let k = Math.imul(word, first);
  k = Math.imul((k << 15) | (k >>> 17), second);
  const h = state ^ k;
  return (Math.imul((h << 13) | (h >>> 19), 5) + 0xe654_6b64) | 0;
}

function avalanche(state: number): number {
  let h = state;
  h = Math.imul(h ^ (h >>> 16), 0x85eb_ca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2_ae35);
  return h ^ (h >>> 16);
}
