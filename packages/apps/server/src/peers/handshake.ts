import { isName, type NodeId, type RegionId, replicaId, replicaIdMax, type ReplicaId } from '@skerry/base';
import { z } from 'zod';

/** Both sides must have the same version, so formats evolve through tagged fields and the cluster version instead. */
export const peerProtocolVersion = 7;

/** The first frame that each side sends, as JSON text. Frames after the handshake are binary. */
export interface PeerHello {
  readonly peerProtocolVersion: number;
  readonly cluster: string;
  readonly region: RegionId;
  readonly node: NodeId;
  /** The node's incarnation: the random ID of its data directory, which changes if the directory is recreated. */
  readonly replica: ReplicaId;
  readonly partitionCount: number;
  /**
   * A random ID chosen at every start. A new value means that the node has restarted, so older connections to it are
   * dead.
   */
  readonly process: string;
}

export type PeerRefusalCode =
  | 'MALFORMED_FRAME'
  | 'PROTOCOL_VERSION'
  | 'WRONG_CLUSTER'
  | 'WRONG_REGION'
  | 'WRONG_NODE'
  | 'WRONG_PARTITION_COUNT'
  /** The peer's certificate does not prove the name that it claims. */
  | 'WRONG_CERTIFICATE'
  | 'WRONG_INCARNATION'
  /** A node without data wants to create the region, but the region already exists and the node is not a member. */
  | 'NOT_A_MEMBER'
  | 'DUPLICATE'
  | 'TIMEOUT'
  | 'STOPPING';

export interface PeerRefusal {
  readonly code: PeerRefusalCode;
  readonly detail: string;
  /** The name that the refused node claimed, if the detail does not contain it. */
  readonly node?: NodeId;
  /** Set if the peer refused this node, rather than the reverse. */
  readonly isTheirs?: true;
}

/** Unknown fields are skipped, because a later release can add some. */
const helloSchema = z.object({
  peerProtocolVersion: z.int(),
  cluster: z.string(),
  region: z.string().refine(isName),
  node: z.string().refine(isName),
  replica: z.int().min(0).max(replicaIdMax),
  partitionCount: z.int().min(1),
  process: z.string().regex(/^[0-9a-f]{16}$/),
});

/** Reads only the protocol version, because the other fields may differ between versions. */
const versionSchema = z.object({ peerProtocolVersion: z.int() });

/**
 * Parses and validates the peer's hello, or returns the refusal. The caller checks the dialed name and the incarnation.
 */
export function readHello(text: string, own: PeerHello): PeerHello | PeerRefusal {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    return { code: 'MALFORMED_FRAME', detail: 'the hello is not valid JSON' };
  }
  const version = versionSchema.safeParse(json);
  if (version.success && version.data.peerProtocolVersion !== peerProtocolVersion) {
    return {
      code: 'PROTOCOL_VERSION',
      detail: `received peer protocol version ${version.data.peerProtocolVersion}, expected ${peerProtocolVersion}`,
    };
  }
  const parsed = helloSchema.safeParse(json);
  if (!parsed.success) return { code: 'MALFORMED_FRAME', detail: 'the hello has a missing or invalid field' };
  const hello = { ...parsed.data, replica: replicaId(parsed.data.replica) } as PeerHello;
  if (hello.cluster !== own.cluster)
    return { code: 'WRONG_CLUSTER', detail: `received cluster ${hello.cluster}, expected ${own.cluster}` };
  if (hello.region !== own.region)
    return { code: 'WRONG_REGION', detail: `received region ${hello.region}, expected ${own.region}` };
  if (hello.node === own.node) return { code: 'WRONG_NODE', detail: `two nodes are named ${own.node}` };
  if (hello.partitionCount !== own.partitionCount) {
    return {
      code: 'WRONG_PARTITION_COUNT',
      detail: `received partition count ${hello.partitionCount}, expected ${own.partitionCount}`,
    };
  }
  return hello;
}
