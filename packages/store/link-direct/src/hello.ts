import type { IncomingHttpHeaders } from 'node:http';
import { isName, isRecord, jsonOrNull, type NodeId, type RegionId } from '@skerry/base';
import type { LinkRefusal as AdmissionRefusal } from '@skerry/replica';

/** Both sides must use the same version. A reader skips unknown fields of the hello. */
export const linkProtocolVersion = 5;

/** The path at which a node's peer listener accepts region links. */
export const linkPath = '/link';

/** Each side's description of itself, sent as JSON in the {@link helloHeader} of the upgrade request and response. */
export interface LinkHello {
  readonly linkProtocolVersion: number;
  readonly cluster: string;
  readonly region: RegionId;
  readonly node: NodeId;
  readonly partitionCount: number;
  /** The largest frame that the sender of the hello accepts. */
  readonly frameBytesMax: number;
}

export const helloHeader = 'x-skerry-link';
/** The header that names the region that the caller intends to reach. */
export const wantedHeader = 'x-skerry-link-wanted';
/** Present if the wanted region has been part of the caller's cluster. */
export const establishedHeader = 'x-skerry-link-established';
/** The sender's introduction in base64, on a request and on its response. */
export const introductionHeader = 'x-skerry-link-introduction';
/** The response header of a rejected upgrade, in the form `CODE: detail`. */
export const refusalHeader = 'x-skerry-link-refusal';

export type LinkRefusalCode =
  | AdmissionRefusal['code']
  | 'WRONG_CLUSTER'
  | 'WRONG_REGION'
  | 'WRONG_PARTITION_COUNT'
  /** The peer's certificate does not prove that it is the node that it claims to be. */
  | 'WRONG_CERTIFICATE'
  | 'CUT'
  | 'OVERLOADED'
  | 'STOPPING'
  /** The node reaches no leader of its own region, so it could not pass frames on. */
  | 'UNAVAILABLE'
  /** There was no response, or the response did not come from a region link. */
  | 'UNREACHABLE';

export interface LinkRefusal {
  readonly code: LinkRefusalCode;
  readonly detail: string;
}

/**
 * Parses the peer's hello. Returns a refusal if it is malformed or incompatible with this cluster. The caller checks
 * the region.
 */
export function readHello(headers: IncomingHttpHeaders, own: LinkHello): LinkHello | LinkRefusal {
  const raw = parseObject(headers[helloHeader]);
  if (raw === null) return { code: 'MALFORMED_HELLO', detail: 'the hello of the link is missing or invalid' };
  const { linkProtocolVersion: version, cluster, region, node, partitionCount, frameBytesMax } = raw;
  // Check the version first, because another version may have different fields.
  if (version !== own.linkProtocolVersion) {
    return {
      code: 'PROTOCOL_VERSION',
      detail: `received link protocol version ${printable(version)}, expected ${own.linkProtocolVersion}`,
    };
  }
  const isWhole =
    isText(cluster) && isText(region) && isText(node) && isCount(partitionCount) && isCount(frameBytesMax);
  if (!isWhole || !isName(region) || !isName(node))
    return { code: 'MALFORMED_HELLO', detail: 'the hello has a missing or invalid field' };
  if (cluster !== own.cluster)
    return { code: 'WRONG_CLUSTER', detail: `received cluster ${printable(cluster)}, expected ${own.cluster}` };
  if (partitionCount !== own.partitionCount)
    return {
      code: 'WRONG_PARTITION_COUNT',
      detail: `received partition count ${partitionCount}, expected ${own.partitionCount}`,
    };
  return { linkProtocolVersion: version, cluster, region, node, partitionCount, frameBytesMax } as LinkHello;
}

export function readIntroduction(headers: IncomingHttpHeaders): Uint8Array | null {
  const text = headers[introductionHeader];
  return typeof text === 'string' ? Buffer.from(text, 'base64') : null;
}

export function introductionText(introduction: Uint8Array): string {
  return Buffer.from(introduction).toString('base64');
}

/** Parses the reason that the peer gave for rejecting the upgrade. */
export function readRefusal(headers: IncomingHttpHeaders, status: number): LinkRefusal {
  const text = headers[refusalHeader];
  const at = typeof text === 'string' ? text.indexOf(': ') : -1;
  if (typeof text !== 'string' || at < 1)
    return { code: 'UNREACHABLE', detail: `the address does not accept region links: HTTP status ${status}` };
  return {
    code: text.slice(0, at) as LinkRefusalCode,
    detail: `reported by the peer: ${printable(text.slice(at + 2))}`,
  };
}

function parseObject(text: string | string[] | undefined): Record<string, unknown> | null {
  const value = typeof text === 'string' ? jsonOrNull(text) : null;
  return isRecord(value) ? value : null;
}

function isText(value: unknown): value is string {
  return typeof value === 'string';
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 1;
}

/** Sanitizes a value for use in a header, a log line or a close reason. */
function printable(value: unknown): string {
  const text = typeof value === 'string' ? value : (JSON.stringify(value) ?? 'nothing');
  return text.replaceAll(/[^\u0020-\u007e]/g, '?').slice(0, 200);
}
