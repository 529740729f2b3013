/** Each key sets 5 bits of one 32-bit word. With 2 keys per word, a full level has about 1% false positives. */
const keysPerWord = 2;
const wordsMin = 2 ** 14;
/** The last level takes 32 MiB. Beyond its 16 million keys, false positives become more frequent. */
const wordsMax = 2 ** 23;

/** A Bloom filter of 32-bit key hashes, which grows by adding larger levels. */
export class KeyFilter {
  /** The newest level is first, and takes the additions. */
  readonly #levels: Int32Array[];
  #room: number;

  constructor(expectedKeys: number) {
    const words = 2 ** Math.ceil(Math.log2(Math.min(Math.max(expectedKeys / keysPerWord, wordsMin), wordsMax)));
    this.#levels = [new Int32Array(words)];
    this.#room = words * keysPerWord;
  }

  /** False only if the hash was never added. */
  mayHave(hash: number): boolean {
    const position = mix(hash);
    const bits = bitsOf(hash);
    for (const level of this.#levels)
      if (((level[position & (level.length - 1)] as number) & bits) === bits) return true;
    return false;
  }

  add(hash: number): void {
    if (this.mayHave(hash)) return;
    let level = this.#levels[0] as Int32Array;
    if (--this.#room < 0 && level.length < wordsMax) {
      level = new Int32Array(Math.min(4 * level.length, wordsMax));
      this.#levels.unshift(level);
      this.#room = level.length * keysPerWord;
    }
    const word = mix(hash) & (level.length - 1);
    level[word] = (level[word] as number) | bitsOf(hash);
  }
}

/** A shift uses the low 5 bits of its count. */
function bitsOf(hash: number): number {
  const mixed = mix(hash ^ 0x5bd1e995);
  return (1 << mixed) | (1 << (mixed >>> 5)) | (1 << (mixed >>> 10)) | (1 << (mixed >>> 15)) | (1 << (mixed >>> 20));
}

/** The hashes are CRCs, whose bits are related for similar keys. */
function mix(hash: number): number {
  const once = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  const twice = Math.imul(once ^ (once >>> 13), 0xc2b2ae35);
  return twice ^ (twice >>> 16);
}
