import { compareText } from '@skerry/base';

/**
 * Narrows an operation on the history, conflicts or watches to the keys that its caller may see. Filtering the responses would not be enough, because
 * their number, sizes and cursors would still reveal the other keys (I17). Only a server sets it; the client protocol has no encoding for it.
 */
export interface Narrowed {
  /** Only keys under these prefixes count. They are sorted, lie under the operation's prefix, and none contains another. */
  readonly within?: readonly string[] | undefined;
}

/** Narrows `within` further, to the keys under `prefixes`. An empty list changes nothing. */
export function narrowedTo(prefixes: readonly string[], { within }: Narrowed): Narrowed['within'] {
  if (prefixes.length === 0) return within;
  const common = prefixes.flatMap((one) =>
    isWithin(one, { within }) ? [one] : (within ?? []).filter((other) => other.startsWith(one)),
  );
  const outermost: string[] = [];
  for (const prefix of common.toSorted(compareText))
    if (!isWithin(prefix, { within: outermost })) outermost.push(prefix);
  return outermost;
}

export function isWithin(key: string, { within }: Narrowed): boolean {
  return within === undefined || within.some((prefix) => key.startsWith(prefix));
}
