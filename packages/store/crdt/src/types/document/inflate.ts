/*
 * Decompresses the start of a DEFLATE stream (RFC 1951). The replicated state depends on the result, so every platform
 * and release must compute the same one, also for damaged input. The zlib of Node.js and other libraries do not promise that.
 */
import { DecodeError } from '@skerry/base';

/** A canonical Huffman code: the number of codes of each length, and the symbols in the order of their codes. */
interface Code {
  readonly counts: readonly number[];
  readonly symbols: readonly number[];
}

const codeBitsMax = 15;
const endOfBlock = 256;
const lengthOrder = [16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15];

class BitReader {
  readonly #bytes: Uint8Array;
  #position = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  bits(count: number): number {
    let value = 0;
    for (let i = 0; i < count; i++, this.#position++) {
      const byte = this.#bytes[this.#position >>> 3];
      if (byte === undefined) throw new DecodeError('the compressed data is truncated');
      value |= ((byte >>> (this.#position & 7)) & 1) << i;
    }
    return value;
  }

  skipToByte(): void {
    this.bits(-this.#position & 7);
  }

  symbol({ counts, symbols }: Code): number {
    // `rank` is the position of the bits read so far among the codes and prefixes of their length.
    let rank = 0;
    let shorter = 0;
    for (const count of counts) {
      rank = 2 * rank + this.bits(1);
      if (rank < count) return symbols[shorter + rank] as number;
      rank -= count;
      shorter += count;
    }
    throw new DecodeError('the compressed data has an invalid code');
  }
}

function codeOf(lengths: readonly number[]): Code {
  const byLength = Array.from({ length: codeBitsMax }, (): number[] => []);
  for (const [symbol, length] of lengths.entries()) if (length > 0) byLength[length - 1]?.push(symbol);
  return { counts: byLength.map(({ length }) => length), symbols: byLength.flat() };
}

let fixedCodes: readonly [Code, Code] | undefined;

function codesOfFixedBlock(): readonly [Code, Code] {
  return (fixedCodes ??= [
    codeOf(Array.from({ length: 288 }, (_, symbol) => (symbol < 144 ? 8 : symbol < 256 ? 9 : symbol < 280 ? 7 : 8))),
    codeOf(Array.from({ length: 30 }, () => 5)),
  ]);
}

function readCodes(r: BitReader): readonly [Code, Code] {
  const literalCount = r.bits(5) + 257;
  const total = literalCount + r.bits(5) + 1;
  const lengthLengths = lengthOrder.map(() => 0);
  for (const symbol of lengthOrder.slice(0, r.bits(4) + 4)) lengthLengths[symbol] = r.bits(3);
  const lengthCode = codeOf(lengthLengths);
  const lengths: number[] = [];
  while (lengths.length < total) {
    const symbol = r.symbol(lengthCode);
    const length = symbol < 16 ? symbol : symbol === 16 ? (lengths.at(-1) ?? 0) : 0;
    const repeats = symbol < 16 ? 1 : symbol === 18 ? 11 + r.bits(7) : 3 + r.bits(symbol - 14);
    for (let i = 0; i < repeats; i++) lengths.push(length);
  }
  return [codeOf(lengths.slice(0, literalCount)), codeOf(lengths.slice(literalCount, total))];
}

/** Reads a length or a distance, counted from its minimum. Each group of `2 ** groupBits` symbols has one more extra bit. */
function readOffset(r: BitReader, symbol: number, groupBits: number): number {
  const group = 1 << groupBits;
  if (symbol < group) return symbol;
  const extraBits = (symbol >>> groupBits) - 1;
  return ((group + (symbol % group)) << extraBits) + r.bits(extraBits);
}

/**
 * Returns the first `bytesMax` bytes of the decompressed data, or all of it if it is shorter.
 * @throws DecodeError
 */
export function inflateStart(compressed: Uint8Array, bytesMax: number): Uint8Array {
  const r = new BitReader(compressed);
  const out: number[] = [];
  for (let isLast = false; !isLast && out.length < bytesMax;) {
    isLast = r.bits(1) === 1;
    const type = r.bits(2);
    if (type === 3) throw new DecodeError('the compressed data has an invalid block');
    if (type === 0) {
      r.skipToByte();
      const end = Math.min(bytesMax, out.length + r.bits(16));
      r.bits(16);
      while (out.length < end) out.push(r.bits(8));
      continue;
    }
    const [literals, distances] = type === 1 ? codesOfFixedBlock() : readCodes(r);
    while (out.length < bytesMax) {
      const symbol = r.symbol(literals);
      if (symbol === endOfBlock) break;
      if (symbol < endOfBlock) out.push(symbol);
      else {
        const end = Math.min(bytesMax, out.length + (symbol === 285 ? 258 : 3 + readOffset(r, symbol - 257, 2)));
        const distance = 1 + readOffset(r, r.symbol(distances), 1);
        if (distance > out.length) throw new DecodeError('the compressed data refers to bytes before its start');
        while (out.length < end) out.push(out[out.length - distance] as number);
      }
    }
  }
  return Uint8Array.from(out);
}
