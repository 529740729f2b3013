import type { Endpoint } from './endpoint.ts';
import { ConsulError, unsupported } from './errors.ts';
import { deleteKeys, getKeys, putKey } from './kv.ts';
import { createSession, destroySession, getSession, listNodeSessions, listSessions, renewSession } from './sessions.ts';
import { getAgent, getDatacenters, getLeader, getPeers } from './status.ts';
import { runTransaction } from './txn.ts';

export interface Route {
  /** A path that ends with a slash is a prefix. */
  readonly path: string;
  readonly methods: ReadonlyMap<string, Endpoint>;
}

export const routes: readonly Route[] = Object.entries<Record<string, Endpoint>>({
  '/v1/kv/': { GET: getKeys, PUT: putKey, DELETE: deleteKeys },
  '/v1/txn': { PUT: runTransaction },
  '/v1/session/create': { PUT: createSession },
  '/v1/session/renew/': { PUT: renewSession },
  '/v1/session/destroy/': { PUT: destroySession },
  '/v1/session/info/': { GET: getSession },
  '/v1/session/list': { GET: listSessions },
  '/v1/session/node/': { GET: listNodeSessions },
  '/v1/status/leader': { GET: getLeader },
  '/v1/status/peers': { GET: getPeers },
  '/v1/catalog/datacenters': { GET: getDatacenters },
  '/v1/agent/self': { GET: getAgent },
}).map(([path, methods]) => ({ path, methods: new Map(Object.entries(methods)) }));

/** The parts of Consul that Skerry lacks. The first match counts. */
const refused: readonly (readonly [RegExp, string])[] = [
  [/^\/v1\/(health|agent\/(checks?|health))\b/, 'health checks'],
  [/^\/v1\/(connect|config|discovery-chain|agent\/connect)\b/, 'the service mesh'],
  [/^\/v1\/(catalog|query|agent\/services?)\b/, 'the service catalog'],
  [/^\/v1\/(acl|agent\/token)\b/, 'ACL management (use `skerry access`)'],
  [/^\/v1\/event\b/, 'events'],
  [/^\/v1\/(namespaces?|partitions?)\b/, 'namespaces or admin partitions'],
  [/^\/v1\/snapshot\b/, 'snapshots (use `skerry backup`)'],
  [/^\/v1\/(agent|operator|coordinate|internal|peerings?)\b/, 'the management of agents and clusters'],
];

export function routeOf(path: string): Route | undefined {
  return routes.find((route) => (route.path.endsWith('/') ? path.startsWith(route.path) : path === route.path));
}

/** The error for a path without a route. */
export function refusalOf(path: string): ConsulError {
  const feature = refused.find(([pattern]) => pattern.test(path))?.[1];
  return feature === undefined
    ? new ConsulError(404, 'Invalid URL path: not a Consul API endpoint')
    : unsupported(feature);
}
