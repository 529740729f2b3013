import { isName } from '@skerry/base';

/** A node's identity. Its certificate carries it as a SPIFFE URI in the subjectAltName. */
export interface NodeName {
  readonly cluster: string;
  readonly region: string;
  readonly node: string;
}

/**
 * Returns `spiffe://DOMAIN/cluster/CLUSTER/region/REGION/node/NODE`. An operator who signs certificates for several
 * systems can choose the domain.
 */
export function nodeUri({ cluster, region, node }: NodeName, domain = 'skerry'): string {
  return `spiffe://${domain}/cluster/${cluster}/region/${region}/node/${node}`;
}

/** Extracts the node's identity from Node's `subjectaltname` string. Returns null unless it names exactly one node. */
export function readNodeName(subjectAltName: string): NodeName | null {
  const names = splitNames(subjectAltName).flatMap((name) => parseUri(name) ?? []);
  return names.length === 1 ? (names[0] ?? null) : null;
}

/**
 * Splits a `subjectaltname` into names such as `DNS:…`, `IP Address:…` or `URI:…`. Special characters in a name,
 * including commas, are inside quotes.
 */
export function splitNames(subjectAltName: string): string[] {
  return (subjectAltName.match(/(?:"(?:[^"\\]|\\.)*"|[^",])+/g) ?? []).map((name) => name.trim());
}

function parseUri(name: string): NodeName | null {
  const [, cluster = '', region = '', node = ''] =
    /^URI:spiffe:\/\/[^/"]+\/cluster\/([^/"]+)\/region\/([^/"]+)\/node\/([^/"]+)$/.exec(name) ?? [];
  return [cluster, region, node].every(isName) ? { cluster, region, node } : null;
}

/** Formats a node's identity for logs and error messages. */
export function describeName({ cluster, region, node }: NodeName): string {
  return `${node} (region ${region}, cluster ${cluster})`;
}

export function isSameNode(a: NodeName, b: NodeName): boolean {
  return a.cluster === b.cluster && a.region === b.region && a.node === b.node;
}
