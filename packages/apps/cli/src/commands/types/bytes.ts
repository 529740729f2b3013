/** The elements of `all` that are not among `others`. */
export function without(all: readonly Uint8Array[], others: readonly Uint8Array[]): Uint8Array[] {
  const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');
  const excluded = new Set(others.map(textOf));
  return all.filter((element) => !excluded.has(textOf(element)));
}
