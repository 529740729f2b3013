import { isName, type NodeId, type RegionId, replicaId, replicaIdMax, type ReplicaId } from '@skerry/base';
import { z } from 'zod';

/** Both sides must have the same one. Formats grow by tagged fields and the cluster version instead. */
export const peerProtocolVersion = 7;

/** What the first frame of each side says, as JSON text; every later frame is binary. */
export interface PeerHello {
  readonly peerProtocolVersion: number;
  readonly cluster: string;
  readonly region: RegionId;
  readonly node: NodeId;
  /** The incarnation: one life of one data folder. */
  readonly replica: ReplicaId;
  readonly partitionCount: number;
  /** Drawn at every start. A node that comes with another one has been restarted, so older connections to it are dead. */
  readonly process: string;
}

export type PeerRefusalCode =
  | 'MALFORMED_FRAME'
  | 'PROTOCOL_VERSION'
  | 'WRONG_CLUSTER'
  | 'WRONG_REGION'
  | 'WRONG_NODE'
  | 'WRONG_PARTITION_COUNT'
  /** It has not proven to be the node that it says it is. */
  | 'WRONG_CERTIFICATE'
  | 'WRONG_INCARNATION'
  /** Of a node that holds nothing and would make a region: there is one, without it. */
  | 'NOT_A_MEMBER'
  | 'DUPLICATE'
  | 'TIMEOUT'
  | 'STOPPING';

export interface PeerRefusal {
  readonly code: PeerRefusalCode;
  readonly detail: string;
  /** The name that the refused node gave, where the detail does not contain it. */
  readonly node?: NodeId;
  /** The other side refused this one. */
  readonly isTheirs?: true;
}

/** Unknown fields are skipped. Version 0.3 rejects them, so fields that it must get go into the features header. */
const helloSchema = z.object({
  peerProtocolVersion: z.int(),
  cluster: z.string(),
  region: z.string().refine(isName),
  node: z.string().refine(isName),
  replica: z.int().min(0).max(replicaIdMax),
  partitionCount: z.int().min(1),
  process: z.string().regex(/^[0-9a-f]{16}$/),
});

/** Of a hello whose other fields are those of another version. */
const versionSchema = z.object({ peerProtocolVersion: z.int() });

/** The other side's hello, or why it is refused; what only the caller knows (who was dialled, incarnations) is left to it. */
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
