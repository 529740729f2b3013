import { DecodeError, type ByteReader, type ByteWriter, type NodeId } from '@skerry/base';
import { bool, bytes, count, node, optional, record, union, uint48, type Field } from '../state/encoding/record.ts';

/** The sender's view of one node's health. A higher incarnation wins. At equal incarnations, `suspected` wins. */
export interface HealthClaim {
  readonly node: NodeId;
  readonly incarnation: number;
  /** Also true if the sender considers the node dead, because each node reaches that verdict independently. */
  readonly suspected: boolean;
}

/**
 * A versioned value that gossip spreads to all nodes. For each name, the highest version wins. Equal versions must have
 * equal bytes.
 */
export interface Fact {
  /** An integer from 0 to `factNamesMax` - 1. */
  readonly name: number;
  /** A non-negative safe integer. */
  readonly version: number;
  /** At most `factBytesMax`. */
  readonly bytes: Uint8Array;
}

/**
 * The type of a gossip message. In an indirect probe, `origin` is the node that requested it, so that the relaying node
 * keeps no state. A `news` message gets no response.
 */
export type Purpose =
  | { readonly kind: 'ping'; readonly sequence: number; readonly origin: NodeId | null }
  | { readonly kind: 'ack'; readonly sequence: number; readonly origin: NodeId | null }
  | { readonly kind: 'pingRequest'; readonly sequence: number; readonly target: NodeId }
  | { readonly kind: 'news' };

export interface GossipMessage {
  readonly purpose: Purpose;
  readonly claims: readonly HealthClaim[];
  /** Facts that the sender learned recently. */
  readonly facts: readonly Fact[];
  /** The fact name at which `rotation` begins. An ack echoes the cursor of its ping. */
  readonly cursor: number;
  /** The sender's facts from `cursor` on, in name order and regardless of age. They repair missed updates. */
  readonly rotation: readonly Fact[];
}

export const incarnationMax: number = 2 ** 48 - 1;
export const claimsMax = 24;
export const factNamesMax = 1024;
/** The limits of each list of facts in a message: the number of facts, and their total size in bytes. */
export const factsMax = 32;
export const factBytesMax = 1024;

function checked<T>(field: Field<T>, problem: string, holds: (value: T) => boolean): Field<T> {
  return {
    write: (w, value) => field.write(w, value),
    read(r) {
      const value = field.read(r);
      if (!holds(value)) throw new DecodeError(problem);
      return value;
    },
  };
}

function shortList<T>(field: Field<T>, lengthMax: number): Field<readonly T[]> {
  const length = checked(count, 'a gossip list is too long', (value) => value <= lengthMax);
  return {
    write(w, values) {
      length.write(w, values.length);
      for (const value of values) field.write(w, value);
    },
    read: (r) => Array.from({ length: length.read(r) }, () => field.read(r)),
  };
}

const name = checked(count, 'invalid gossip fact name', (value) => value < factNamesMax);
const facts = checked(
  shortList(record<Fact>({ name, version: count, bytes }), factsMax),
  'gossip facts are too large',
  (all) => all.reduce((sum, fact) => sum + fact.bytes.length, 0) <= factBytesMax,
);
const layout = record<GossipMessage>({
  purpose: union<Purpose>('gossip', {
    ping: [1, { sequence: count, origin: optional(node) }],
    ack: [2, { sequence: count, origin: optional(node) }],
    pingRequest: [3, { sequence: count, target: node }],
    news: [4, {}],
  }),
  claims: shortList(record<HealthClaim>({ node, incarnation: uint48, suspected: bool }), claimsMax),
  facts,
  cursor: name,
  rotation: facts,
});

/** Encodes a message in less than 5 KiB, regardless of the number of nodes and facts. */
export function encodeGossip(writer: ByteWriter, message: GossipMessage): void {
  layout.write(writer, message);
}

/**
 * Reads one message and leaves any later bytes unread. The facts' bytes are views of the input. Throws
 * {@link DecodeError}.
 */
export function decodeGossip(reader: ByteReader): GossipMessage {
  return layout.read(reader);
}
