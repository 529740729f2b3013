import { isName } from '@skerry/base';

/** Who a node is, in its certificate: a URI in the subjectAltName, of the form that SPIFFE gives to services. */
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

/** From `subjectaltname` as Node writes it. null: it names no node, or several. */
export function readNodeName(subjectAltName: string): NodeName | null {
  const names = splitNames(subjectAltName).flatMap((name) => parseUri(name) ?? []);
  return names.length === 1 ? (names[0] ?? null) : null;
}

/**
 * Splits a `subjectaltname` into names such as `DNS:…`, `IP RoutePattern:…` or `URI:…`. Special characters in a name,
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

/** For logs and refusals. */
export function describeName({ cluster, region, node }: NodeName): string {
  return `${node} (region ${region}, cluster ${cluster})`;
}

export function isSameNode(a: NodeName, b: NodeName): boolean {
  return a.cluster === b.cluster && a.region === b.region && a.node === b.node;
}
