import { commonPrefixLength } from './removals.ts';

/* Finds the prefixes that take the most space in the history. Replicas must agree on them, so a change needs a new cluster version. */

/** A key or a prefix, and the size of its changes. */
interface KeyBytes {
  readonly key: string;
  readonly bytes: number;
}

/** A change of `ownBytes` that stands for `bytes` of the log. */
export interface SampledChange extends KeyBytes {
  readonly ownBytes: number;
}

/** A prefix with a smaller share of the history counts toward a shorter prefix. */
const shareMin = 1 / 64;
/** Fewer samples than this say little about a prefix. One sample can stand for much of the log after the budget was lowered. */
const samplesMin = 8;
/** The prefixes that have this much of the largest one's size are trimmed with it, so that one pass over the log serves them all. */
const similarShare = 3 / 4;

/**
 * Returns the largest prefixes. Each is as long as possible, and its size leaves out the longer ones that are large themselves. For example,
 * sessions under `app/session/` do not count for `app/`. `sorted` is in key order. The result is [''] if no prefix stands out.
 */
export function busiestPrefixes(sorted: readonly SampledChange[]): string[] {
  const total = sumOf(sorted);
  const found: KeyBytes[] = [];
  /** Adds the large prefixes of a group of adjacent keys to `found`, and returns the size of the group's other keys. */
  const visit = (group: readonly SampledChange[], parent: KeyBytes): number => {
    const bytes = sumOf(group);
    const certainBytes = group.length >= samplesMin ? bytes : group.reduce((sum, { ownBytes }) => sum + ownBytes, 0);
    if (certainBytes <= total * shareMin) return bytes;
    const [first, last] = [(group[0] as KeyBytes).key, (group.at(-1) as KeyBytes).key];
    const node = { key: first.slice(0, commonPrefixLength(first, last)), bytes };
    const rest =
      first === last ? bytes : branchesOf(group, node.key.length).reduce((sum, one) => sum + visit(one, node), 0);
    // A prefix whose size comes mostly from a few longer ones keeps the history of its other keys.
    if (rest < Math.max(total * shareMin, bytes / 2) || (first !== last && isStartOfId(node, parent))) return rest;
    found.push({ key: node.key, bytes: rest });
    return 0;
  };
  visit(sorted, { key: '', bytes: total });
  if (found.length === 0) return [''];
  const largest = Math.max(...found.map(({ bytes }) => bytes));
  return found.filter(({ bytes }) => bytes >= largest * similarShare).map(({ key }) => key);
}

/** True if a prefix adds one letter or digit to its parent and has a minority of its size, as `session/a` does among random IDs. */
function isStartOfId({ key, bytes }: KeyBytes, parent: KeyBytes): boolean {
  return 2 * bytes <= parent.bytes && /^[\w-]$/.test(key.slice(parent.key.length));
}

/** Divides sorted keys by their character at `position`. */
function branchesOf(sorted: readonly SampledChange[], position: number): SampledChange[][] {
  const branches: SampledChange[][] = [];
  for (const one of sorted) {
    const branch = branches.at(-1);
    if (branch !== undefined && branch[0]?.key.codePointAt(position) === one.key.codePointAt(position))
      branch.push(one);
    else branches.push([one]);
  }
  return branches;
}

function sumOf(group: readonly KeyBytes[]): number {
  return group.reduce((sum, { bytes }) => sum + bytes, 0);
}
