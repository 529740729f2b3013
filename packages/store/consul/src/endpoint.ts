import type { FrontEndHost } from '@skerry/api';
import { ConsulError } from './errors.ts';
import type { Json } from './json-output.ts';
import type { NodeCalls } from './node-calls.ts';
import type { ReadOptions } from './read-options.ts';

/** A request that has passed authentication. */
export interface ConsulRequest {
  readonly host: FrontEndHost;
  readonly node: NodeCalls;
  /** The part of the path after the route: a key, a session ID or a node name. */
  readonly rest: string;
  readonly query: URLSearchParams;
  /** Reads the whole body. `setting` names the limit in the error for a larger one. */
  body(bytesMax: number, setting?: string): Promise<Uint8Array>;
}

export interface Reply {
  /** The default is 200. */
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string | number>>;
  readonly json?: Json;
  /** In place of `json`, for a list that other requests may share. */
  readonly list?: ListJson;
  /** The body if there is no JSON. Its content type is among the headers. */
  readonly body?: Uint8Array | string;
  /** About how much memory the reply holds until the client has read it. It is absent for a small reply. */
  readonly heldBytes?: number;
}

export interface ListJson {
  readonly entries: readonly unknown[];
  /** Tells the result of `toJson` from others of the same entries. */
  readonly form: string;
  toJson(): Json;
}

export type Endpoint = (request: ConsulRequest) => Promise<Reply>;

/** What a read reveals about the responding node's contact with the leader. */
export interface LeaderContact {
  readonly hasLeader: boolean;
  readonly stalenessMs?: number | undefined;
}

/** The contact of a linearizable read. */
export const confirmed: LeaderContact = { hasLeader: true, stalenessMs: 0 };

/** A node that has never heard from a leader has had no contact for at least as long as it has been running. */
export function lastContactMs({ stalenessMs }: LeaderContact): number {
  return Math.round(stalenessMs ?? performance.now());
}

/** For a read whose response does not report the contact. The result is {@link confirmed} if the read must be linearizable. */
export function contactOf(host: FrontEndHost, { isStale, stalenessMsMax }: ReadOptions): LeaderContact {
  if (!isStale) return confirmed;
  const contact = host.leaderContact();
  return lastContactMs(contact) > stalenessMsMax ? confirmed : contact;
}

export function contactHeaders(contact: LeaderContact): Record<string, string | number> {
  return { 'X-Consul-KnownLeader': String(contact.hasLeader), 'X-Consul-LastContact': lastContactMs(contact) };
}

/** The index is never 0, because a query with that index would not block. */
export function readHeaders(index: number, contact: LeaderContact): Record<string, string | number> {
  return { 'X-Consul-Index': Math.max(1, index), ...contactHeaders(contact) };
}

/** Throws unless `dc` is this region. A stale read of keys may name any region, because all regions hold the same keys. */
export function checkDatacenter(
  { host, query }: ConsulRequest,
  { isStaleKeyRead = false }: { readonly isStaleKeyRead?: boolean } = {},
): void {
  const datacenter = query.get('dc') || host.region;
  if (datacenter === host.region) return;
  if (!host.regions().includes(datacenter)) throw new ConsulError(500, 'No path to datacenter');
  if (isStaleKeyRead) return;
  throw new ConsulError(
    500,
    `No path to datacenter: Skerry does not forward requests to ${datacenter}. Omit dc, or use a node of that region.`,
  );
}
