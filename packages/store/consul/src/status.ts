import type { FrontEndHost, FrontEndMember } from '@skerry/api';
import { checkDatacenter, type Endpoint } from './endpoint.ts';
import type { Json } from './json-output.ts';

/** The release of Consul whose behavior this front end follows. */
const consulVersion = '1.7.3';

export const getLeader: Endpoint = statusEndpoint((host) => {
  const { leader } = host.raft();
  const member = host.members().find(({ node }) => node === leader);
  return member === undefined ? (leader ?? '') : addressOf(member);
});

export const getPeers: Endpoint = statusEndpoint((host) => host.members().map(addressOf));

export const getDatacenters: Endpoint = statusEndpoint((host) => host.regions());

export const getAgent: Endpoint = statusEndpoint(({ region, node, version }) => ({
  Config: { Datacenter: region, NodeName: node, Revision: '', Server: true, Version: consulVersion },
  Member: { Name: node, Tags: { dc: region, role: 'consul' }, Status: 1 },
  Meta: { 'skerry-version': version },
}));

function statusEndpoint(describe: (host: FrontEndHost) => Json): Endpoint {
  return async (request) => {
    checkDatacenter(request);
    // This call subjects the request to admission control and rate limits, and fails while the node does not serve.
    await request.node.read('status', { kind: 'status' });
    return { json: describe(request.host) };
  };
}

/** Consul reports the `host:port` on which a server takes part in Raft. */
function addressOf({ node, peerUrl }: FrontEndMember): string {
  return URL.canParse(peerUrl) ? new URL(peerUrl).host : node;
}
