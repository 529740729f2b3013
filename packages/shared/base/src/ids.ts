import { assert } from './assert.ts';

declare const brand: unique symbol;
/** A primitive type that the compiler treats as distinct from other types with the same representation. */
export type Branded<Base, Name extends string> = Base & { readonly [brand]: Name };

/** Name of a node, unique in its region: `region-1-2`. Also its id in raft messages. */
export type NodeId = Branded<string, 'NodeId'>;
/** Name of a region, unique in the system: `region-1`. */
export type RegionId = Branded<string, 'RegionId'>;
/** The number of a partition of the key space, from 0 to the partition count minus 1. */
export type PartitionId = Branded<number, 'PartitionId'>;
/**
 * Identifies one incarnation of a data directory: a random 48-bit number, chosen when the directory is created.
 * Timestamps and dots include it, so a wiped node never returns under an ID whose sequence numbers were already used.
 */
export type ReplicaId = Branded<number, 'ReplicaId'>;
/** A client session: 16 random bytes in lower-case hex (32 characters). */
export type ClientId = Branded<string, 'ClientId'>;

const namePattern = /^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/;

/** True if `text` can name a node or a region: 1 to 64 of `[A-Za-z0-9._-]`, no punctuation at either end. */
export function isName(text: string): boolean {
  return namePattern.test(text);
}

export function nodeId(text: string): NodeId {
  assert(isName(text), 'not a node name', { text });
  return text as NodeId;
}

export function regionId(text: string): RegionId {
  assert(isName(text), 'not a region name', { text });
  return text as RegionId;
}

export function partitionId(value: number): PartitionId {
  assert(Number.isInteger(value) && value >= 0 && value < 65_536, 'not a partition id', { value });
  return value as PartitionId;
}

export const replicaIdMax: number = 2 ** 48 - 1;

export function replicaId(value: number): ReplicaId {
  assert(Number.isInteger(value) && value >= 0 && value <= replicaIdMax, 'not a replica id', { value });
  return value as ReplicaId;
}

const clientIdPattern = /^[0-9a-f]{32}$/;

export function isClientId(text: string): text is ClientId {
  return text.length === 32 && clientIdPattern.test(text);
}

export function clientId(text: string): ClientId {
  assert(isClientId(text), 'not a client id', { text });
  return text;
}
