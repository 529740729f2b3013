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

/** A part of the key space that competes for the budget, and the prefixes to trim if it is among the largest. */
interface Candidate {
  readonly prefixes: readonly string[];
  readonly bytes: number;
}

/**
 * Returns the largest prefixes. Each is as long as possible, and its size leaves out the longer ones that are large themselves. For example,
 * sessions under `app/session/` do not count for `app/`. `sorted` is in key order. The result is [''] if no prefix stands out.
 *
 * The prefixes within a directory compete as one with those outside it. Otherwise `app/config/` would be the largest prefix as soon as
 * `app/session/` is divided among enough tenants.
 */
export function busiestPrefixes(sorted: readonly SampledChange[]): readonly string[] {
  const total = sumOf(sorted);
  const found: Candidate[] = [];
  /** Adds the large prefixes of a group of adjacent keys to `found`, and returns the size that counts toward a shorter prefix. */
  const visit = (group: readonly SampledChange[], parent: KeyBytes): number => {
    const bytes = sumOf(group);
    const certainBytes = group.length >= samplesMin ? bytes : group.reduce((sum, { ownBytes }) => sum + ownBytes, 0);
    if (certainBytes <= total * shareMin) return bytes;
    const [first, last] = [(group[0] as KeyBytes).key, (group.at(-1) as KeyBytes).key];
    const node = { key: first.slice(0, commonPrefixLength(first, last)), bytes };
    const start = found.length;
    const rest =
      first === last ? bytes : branchesOf(group, node.key.length).reduce((sum, one) => sum + visit(one, node), 0);
    const isOwnPrefix = rest >= total * shareMin && (first === last || !isStartOfId(node, parent));
    // A prefix whose size comes mostly from a few longer ones keeps the history of its other keys. They do not count toward a shorter
    // prefix either, because trimming that one would erase them and their quiet neighbors.
    if (isOwnPrefix && 2 * rest >= bytes) found.push({ prefixes: [node.key], bytes: rest });
    if (found.length > start && entersDirectory(node, parent))
      found.push({ prefixes: largestOf(found.splice(start)), bytes });
    return isOwnPrefix ? 0 : rest;
  };
  visit(sorted, { key: '', bytes: total });
  return found.length === 0 ? [''] : largestOf(found);
}

function largestOf(candidates: readonly Candidate[]): string[] {
  const largest = Math.max(...candidates.map(({ bytes }) => bytes));
  return candidates.filter(({ bytes }) => bytes >= largest * similarShare).flatMap(({ prefixes }) => prefixes);
}

/** True if a prefix adds a separator to its parent. `app/c` does not, so `app/cache/` and `app/config/` compete separately. */
function entersDirectory({ key }: KeyBytes, parent: KeyBytes): boolean {
  return /[/:._|-]/.test(key.slice(parent.key.length));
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
