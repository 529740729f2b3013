import { hashText, replicaId, type ReplicaId } from '@skerry/base';
import type { Value } from '@skerry/crdt';

/*
 * Below cluster version 0.4, a leased value is marked as in 0.3: the `replica` field of its timestamp, which only
 * breaks ties, holds a hash of the region log's ID instead of the leader's ID.
 */

/**
 * The mark: the `replica` field for the timestamps of a batch. A null `key` marks all keys that the batch sets. Otherwise `key` is
 * one leased key of a transaction that also sets unleased ones.
 */
export function leaseMark(origin: ReplicaId, { key }: { readonly key: string | null }): ReplicaId {
  const seed = key === null ? `${origin}` : `${origin}/${key}`;
  return replicaId((hashText(`lease ${seed}`) & 0xffff) * 0x1_0000_0000 + hashText(`on ${seed}`));
}

/** The region log whose lease mark the value has, or null if it has none. */
export function markedBy(key: string, { parts }: Value): ReplicaId | null {
  const [part] = parts;
  if (part?.type !== 'register' || part.value === null || parts.length > 1) return null;
  const { replica: origin } = part.dot;
  const { replica } = part.stamp;
  // A quorum-less write has its node's ID in both places.
  if (replica === origin) return null;
  const { mark, keyPrefix } = marksOf(origin);
  if (replica === mark) return origin;
  return hashText(keyPrefix + key) === replica >>> 0 && leaseMark(origin, { key }) === replica ? origin : null;
}

const marks: Map<ReplicaId, { readonly mark: ReplicaId; readonly keyPrefix: string }> = new Map();
const marksMax = 1_024;

/** History checks every value that it replaces, so the parts of the marks that depend only on the log are computed once. */
function marksOf(origin: ReplicaId): { readonly mark: ReplicaId; readonly keyPrefix: string } {
  let cached = marks.get(origin);
  if (cached === undefined) {
    if (marks.size >= marksMax) marks.clear();
    marks.set(origin, (cached = { mark: leaseMark(origin, { key: null }), keyPrefix: `on ${origin}/` }));
  }
  return cached;
}
