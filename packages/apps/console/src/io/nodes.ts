import {
  type Cluster,
  type ClusterEvent,
  emptyCluster,
  idOf,
  type NodeEvent,
  type NodeFact,
  type NodeStatus,
  told,
} from '@skerry/diagnosis';
import { type Incidents, noIncidents, track } from '../model/incidents/tracker.ts';
import { isNews, nodesOfRound } from '../model/polling.ts';
import { access } from './access.ts';
import { pageUrl } from './page-url.ts';
import { Store } from './store.ts';

const everyMs = 1_000;
const timeoutMs = 3_000;
/**
 * The minimum number of rounds between two polls of all nodes. A timeout also counts as a change, so without this gap
 * an overloaded browser would keep polling every node.
 */
const refreshGapRounds = 3;
/** Validating a page of stored values can take seconds. */
const clientApiTimeoutMs = 30_000;
/** Responses that arrive within this time cause one redraw. */
const batchMs = 100;

/** A node rejected a request. The message is the node's own. */
export class RefusedError extends Error {
  /** The HTTP status. */
  readonly status: number;

  constructor(message: string, status: number) {
    super(message);
    this.status = status;
  }
}

interface EventPage {
  readonly run: string;
  readonly events: readonly (Omit<NodeEvent, 'atMs'> & { readonly id: number; readonly ageMs: number })[];
}

/** Polls the nodes of the cluster while the page is visible. It contacts only addresses that the cluster's nodes advertise. */
export class Nodes {
  readonly cluster: Store<Cluster> = new Store(emptyCluster);
  readonly incidents: Store<Incidents> = new Store(noIncidents);
  readonly #polling = new Set<string | null>();
  /** The last event that was fetched, by node id. */
  readonly #lastEvents = new Map<string, NonNullable<NodeStatus['lastEvent']>>();
  #batch: ClusterEvent[] = [];
  #round = 0;
  #refreshedRound = 0;
  /** True if a change was seen since every node was last polled. */
  #hasNews = false;

  start(): void {
    this.refresh();
    setInterval(() => {
      if (!document.hidden) this.#pollRound();
    }, everyMs);
    document.addEventListener('visibilitychange', () => {
      if (!document.hidden) this.refresh();
    });
  }

  #pollRound(): void {
    const cluster = this.cluster.value;
    const isRefreshDue = ++this.#round >= this.#refreshedRound + refreshGapRounds && this.#hasNews;
    if (isRefreshDue || cluster.host === null) this.refresh();
    else for (const node of nodesOfRound(cluster, this.#round)) void this.#poll(node);
  }

  /** Polls every node immediately. */
  refresh(): void {
    this.#refreshedRound = this.#round;
    this.#hasNews = false;
    const { nodes, host } = this.cluster.value;
    if (host === null) void this.#poll(null);
    for (const node of nodes) void this.#poll(node);
  }

  /** The node that served the page is reached at the page's address, which may be that of a proxy. */
  adminAddress({ id, adminUrl }: Pick<NodeFact, 'id' | 'adminUrl'>): URL {
    return id === this.cluster.value.host ? pageUrl('.') : new URL(adminUrl);
  }

  /** The endpoints for `@skerry/client`, in order of preference. */
  clientAddresses({ id, clientUrl }: Pick<NodeFact, 'id' | 'clientUrl'>): string[] {
    const own = clientUrl === '' ? [] : [clientUrl];
    if (id !== this.cluster.value.host) return own;
    const url = pageUrl('v1/ws');
    url.protocol = url.protocol.replace('http', 'ws');
    // With `tlsClients`, the page's own address accepts no clients.
    return [url.href, ...own];
  }

  /** Calls a node's admin API, with POST if there is a body. Throws {@link RefusedError}, or the error of `fetch`. */
  async ask<T>(node: NodeFact, path: string, body?: object): Promise<T> {
    return request(new URL(path, this.adminAddress(node)), body);
  }

  /** Reads a route of the client API that the admin port serves too. With `tlsClients`, only the client port serves it. */
  async readClientApi<T>(path: string): Promise<T> {
    const { nodes, guide } = this.cluster.value;
    const node = nodes.find(({ id }) => id === guide);
    if (node === undefined) throw new Error('no node is reachable');
    const init = { signal: AbortSignal.timeout(clientApiTimeoutMs) };
    const response = await access.request(new URL(path, this.adminAddress(node)), init);
    if (response.status !== 404 || !node.clientUrl.startsWith('wss:')) return resultOf(response);
    const direct = access.request(new URL(path, node.clientUrl.replace('wss:', 'https:')), init);
    return resultOf(await direct.catch(() => response));
  }

  /** `node` is null for the page's own address, until the console knows which node that is. */
  async #poll(node: NodeFact | null): Promise<void> {
    const id = node?.id ?? null;
    if (this.#polling.has(id)) return;
    this.#polling.add(id);
    try {
      const address = node === null ? pageUrl('.') : this.adminAddress(node);
      const status = await request<NodeStatus>(new URL('status', address));
      const isHost = id === null || id === this.cluster.value.host;
      if (!isHost && idOf(status) !== id) throw new Error('another node has taken over the address');
      const events = await this.#newEvents(status, address).catch(() => []);
      this.#record({ kind: 'answered', status, isHost, events });
    } catch {
      this.#record({ kind: 'silent', id, atMs: Date.now() });
    } finally {
      this.#polling.delete(id);
    }
  }

  async #newEvents(status: NodeStatus, address: URL): Promise<NodeEvent[]> {
    const { lastEvent } = status;
    const known = this.#lastEvents.get(idOf(status));
    const after = known !== undefined && known.run === lastEvent?.run ? known.id : 0;
    if (lastEvent === undefined || lastEvent.id <= after) return [];
    const { run, events } = await request<EventPage>(new URL(`admin/events?after=${after}`, address));
    if (run !== lastEvent.run) return [];
    this.#lastEvents.set(idOf(status), { run, id: events.at(-1)?.id ?? after });
    const nowMs = Date.now();
    return events.map(({ ageMs, ...event }) => ({ ...event, atMs: nowMs - ageMs }));
  }

  #record(event: ClusterEvent): void {
    this.#hasNews ||= isNews(this.cluster.value, event);
    this.#batch.push(event);
    if (this.cluster.value.host === null) {
      this.#publish();
      if (this.cluster.value.host !== null) this.refresh();
    } else if (this.#batch.length === 1) setTimeout(() => this.#publish(), batchMs);
  }

  #publish(): void {
    const cluster = this.#batch.reduce(told, this.cluster.value);
    this.#batch = [];
    this.cluster.set(cluster);
    this.incidents.set(track(this.incidents.value, cluster, Date.now()));
  }
}

/** A GET has a timeout, because a paused node accepts the connection and never responds. */
async function request<T>(url: URL, body?: object): Promise<T> {
  const init =
    body === undefined
      ? { signal: AbortSignal.timeout(timeoutMs) }
      : { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  return resultOf(await access.request(url, init));
}

async function resultOf<T>(response: Response): Promise<T> {
  const result = (await response.json()) as T & { readonly detail?: string; readonly title?: string };
  if (!response.ok)
    throw new RefusedError(
      result.detail ?? result.title ?? `${new URL(response.url).host} returned HTTP ${response.status}`,
      response.status,
    );
  return result;
}
