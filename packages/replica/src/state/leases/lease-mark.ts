import { hashText, replicaId, type ReplicaId } from '@skerry/base';
import type { Value } from '@skerry/crdt';

/*
 * r1 sets a key that hangs on a lease. The lease is r1's alone: r2 gets the value as any other. When r1 burns down, r2 has to know
 * which keys were to end with it, and 0.1, which has no such marks, had to keep and pass on what tells them apart. So the
 * value's stamp tells it: the replica in a stamp only breaks ties, and instead of the leader's it is a number made from the name of
 * the log that the value was written in. No node has that number, and nobody can take a value of another log for this one's.
 */

/**
 * What a command sets on leases: all that it may set; of a transaction that also sets others, one key that it sets on a lease
 * alone; null: nothing.
 */
export type Leased = { readonly key: string | null } | null;

/** The replica in the stamps of what a batch sets, of which all is `leased` alike, in the log `origin`. */
export function leaseMark(origin: ReplicaId, { key }: NonNullable<Leased>): ReplicaId {
  const seed = key === null ? `${origin}` : `${origin}/${key}`;
  return replicaId((hashText(`lease ${seed}`) & 0xffff) * 0x1_0000_0000 + hashText(`on ${seed}`));
}

/** The log in whose region the key hangs, or hung, on a lease; null: on none, or it is not known. */
export function leasedBy(key: string, { parts }: Value): ReplicaId | null {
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
  let known = marks.get(origin);
  if (known === undefined) {
    if (marks.size >= marksMax) marks.clear();
    marks.set(origin, (known = { mark: leaseMark(origin, { key: null }), keyPrefix: `on ${origin}/` }));
  }
  return known;
}
