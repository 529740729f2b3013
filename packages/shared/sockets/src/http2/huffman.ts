import { errorCode, Http2Error } from './frames.ts';

/** The length in bits of each byte's code (RFC 7541, appendix B). The code is canonical, so the lengths determine it. */
const codeLengths = [
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28,
  28, 28, 28, 6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10,
  13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6, 15, 5, 6, 5, 6,
  5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28, 20, 22, 20, 20, 22, 22, 22, 23,
  22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24, 22, 21, 20, 22, 22,
  23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23, 26, 26,
  20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27,
  27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27,
  27, 27, 27, 26,
];
const lengthMax = 30;

/** The bytes in the order of their codes, and the number of codes of each length. */
const symbols = Uint8Array.from(codeLengths.keys()).sort(
  (a, b) => (codeLengths[a] as number) - (codeLengths[b] as number) || a - b,
);
const counts = Uint8Array.from(
  { length: lengthMax + 1 },
  (_, length) => codeLengths.filter((each) => each === length).length,
);

export function decodeHuffman(bytes: Buffer, start: number, end: number): string {
  // No code is shorter than five bits.
  const text = Buffer.allocUnsafe(Math.ceil(((end - start) * 8) / 5));
  let written = 0;
  // `code` has `length` bits so far. The codes of that length begin at `first`, and their bytes at `symbols[offset]`.
  let [code, length, first, offset] = [0, 0, 0, 0];
  for (let bit = start * 8; bit < end * 8; bit++) {
    code = (code << 1) | (((bytes[bit >> 3] as number) >> (7 - (bit & 7))) & 1);
    const count = counts[++length] as number;
    if (code - first < count) {
      text[written++] = symbols[offset + code - first] as number;
      code = length = first = offset = 0;
    } else if (length === lengthMax) break;
    else {
      offset += count;
      first = (first + count) << 1;
    }
  }
  if (length > 7 || code !== (1 << length) - 1) throw new Http2Error(errorCode.compression, 'invalid Huffman code');
  return text.toString('latin1', 0, written);
}
