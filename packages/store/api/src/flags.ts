/** True if `text` is a valid flags value for a register: an unsigned 64-bit integer in decimal. */
export function isFlags(text: string): boolean {
  return /^(?:0|[1-9][0-9]{0,19})$/.test(text) && BigInt(text) < 1n << 64n;
}
