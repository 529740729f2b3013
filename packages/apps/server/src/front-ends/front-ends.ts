import { regionId, type NodeId, Backoff } from '@skerry/base';
import type { FrontEndHost, FrontEndRaft, RegionStatus, RunningFrontEnd, ClientRequest } from '@skerry/protocol';
import type { DirectoryEntry, NodeStatus } from '@skerry/replica';
import type { ServerTls, ListenAddress } from '@skerry/sockets';
import { pollUntil, type NodeAccess, type NotReadyReason, type ClientApi, type OpenRequests } from '@skerry/node';
import { setTimeout as pause } from 'node:timers/promises';
import type { Logger } from 'pino';
import type { NodeServerParts } from '../lifecycle/node-parts.ts';
import { foreignOriginMessage, type OriginRequest, type Origins } from '../network/origins.ts';
import { untilDrained } from '../runtime/drain.ts';
import { FrontEndCalls, type FrontEndCallsOptions } from './calls.ts';
import { cryptoRandom } from '../runtime/random.ts';

type ProtocolName = 'etcd' | 'consul';

interface FrontEndAddress extends ListenAddress {
  readonly tls: ServerTls | null;
}

interface Protocol {
  readonly name: ProtocolName;
  /**
   * Starts a front end: a listener that translates the etcd or Consul API into calls to `host`, which is this node.
   * Imports the package lazily, so that a node without this front end starts faster. Rejects if the port cannot be
   * opened.
   */
  readonly start: (host: FrontEndHost, address: FrontEndAddress) => Promise<RunningFrontEnd>;
}

const protocols: readonly Protocol[] = [
  { name: 'etcd', start: async (host, address) => (await import('@skerry/etcd')).startEtcd(host, address) },
  { name: 'consul', start: async (host, address) => (await import('@skerry/consul')).startConsul(host, address) },
];

interface Preparation {
  readonly requests: Pick<OpenRequests, 'ask'>;
  readonly log: Logger;
  readonly signal: AbortSignal;
}

/** The operations that prepare a region for the front ends. Each is idempotent. */
const operations: readonly ClientRequest['operation'][] = [{ kind: 'setHistory', enabled: true }];

/** A node that has just started is not connected to its peers yet, so failures in this period are not logged. */
const quietMs = 10_000;

/** The parts of a node that its front ends use. */
export interface FrontEndSources extends Pick<
  FrontEndCallsOptions,
  'clusterNowMs' | 'timing' | 'countRequest' | 'countError'
> {
  readonly requests: OpenRequests;
  readonly access: NodeAccess;
  readonly origins: Origins;
  readonly status: () => NodeStatus;
  readonly isRegionRemoved: () => boolean;
  readonly stalenessMs: () => number | undefined;
  readonly directory: () => readonly DirectoryEntry[];
  readonly regions: () => readonly RegionStatus[];
}

/** The URLs of the enabled front ends. */
export type FrontEndUrls = { readonly [Name in ProtocolName as `${Name}Url`]?: string };

/** The prefix of the peer handshake entry that carries a node's etcd URL, for etcd's member list. */
const etcdFeaturePrefix = 'etcd=';
/** How long the last responses may take to reach their clients when the node stops. */
const flushMsMax = 250;

/** Runs the etcd and Consul front ends of a node. Without `etcdPort` and `consulPort` it does nothing. */
export class FrontEnds implements ClientApi {
  readonly #parts: NodeServerParts;
  readonly #sources: FrontEndSources;
  readonly #calls: FrontEndCalls;
  readonly #running: RunningFrontEnd[] = [];
  readonly #etcdUrls = new Map<string, string>();
  readonly #stopped = new AbortController();
  #urls: FrontEndUrls = {};
  #isPreparing = false;

  constructor(parts: NodeServerParts, sources: FrontEndSources) {
    this.#parts = parts;
    this.#sources = sources;
    const logError = (error: unknown): void => this.#logError(error);
    this.#calls = new FrontEndCalls({ ...sources, region: regionId(parts.config.region), logError });
  }

  get watchCount(): number {
    return this.#calls.watchCount;
  }

  /** The entries that this node adds to its features in the peer handshake. */
  get handshakeFeatures(): readonly string[] {
    const { etcdUrl } = this.#urls;
    return etcdUrl === undefined ? [] : [etcdFeaturePrefix + Buffer.from(etcdUrl).toString('base64url')];
  }

  /** Records the etcd URL from a peer's handshake. */
  recordPeerHandshake(node: NodeId, features: ReadonlySet<string>): void {
    const entry = [...features].find((feature) => feature.startsWith(etcdFeaturePrefix));
    if (entry === undefined) this.#etcdUrls.delete(node);
    else this.#etcdUrls.set(node, Buffer.from(entry.slice(etcdFeaturePrefix.length), 'base64url').toString());
  }

  /** Opens the configured ports. Their URLs have the host of `clientUrl`. */
  async listen(clientUrl: string): Promise<FrontEndUrls> {
    const { config, certificates, openFiles } = this.#parts;
    const tls: ServerTls | null = certificates && { certificates, callers: config.tlsClients ? 'required' : 'none' };
    for (const { name, start } of protocols) {
      const port = config[`${name}Port`];
      if (port === null) continue;
      const running = await start(this.#host(), {
        host: config.host,
        port,
        tls,
        descriptors: openFiles.budget.clients,
      });
      this.#running.push(running);
      const url = `${tls === null ? 'http' : 'https'}://${new URL(clientUrl).hostname}:${running.port}`;
      this.#urls = { ...this.#urls, [`${name}Url`]: (name === 'etcd' ? config.advertiseEtcdUrl : null) ?? url };
    }
    if (this.#urls.etcdUrl !== undefined) this.#etcdUrls.set(config.node, this.#urls.etcdUrl);
    return this.#urls;
  }

  start(): void {
    this.#calls.start();
    if (this.#running.length === 0 || this.#isPreparing) return;
    this.#isPreparing = true;
    const { requests } = this.#sources;
    prepareRegion({ requests, log: this.#parts.log, signal: this.#stopped.signal }).catch((error: unknown) => {
      if (!this.#stopped.signal.aborted) this.#logError(error);
    });
  }

  rejectClients(notReadyReason: NotReadyReason): void {
    this.#calls.rejectClients(notReadyReason);
  }

  async stop(drainMs: number, isRemoved?: () => boolean): Promise<void> {
    this.#stopped.abort();
    const deadlineMs = performance.now() + drainMs;
    // Clients learn of the stop before any call fails, because they do not retry a write that a server has refused.
    for (const running of this.#running) running.drain();
    this.#calls.drain();
    await untilDrained(() => this.#running.every((running) => running.isDrained()), drainMs, isRemoved);
    await this.#calls.stop(Math.max(0, deadlineMs - performance.now()), isRemoved);
    let runningCount = this.#running.length;
    for (const running of this.#running)
      void running
        .stop()
        .catch((error: unknown) => this.#logError(error))
        .then(() => runningCount--);
    await pollUntil(() => runningCount === 0, flushMsMax);
    this.terminate();
  }

  terminate(): void {
    this.#stopped.abort();
    for (const running of this.#running.splice(0)) running.terminate();
  }

  #host(): FrontEndHost {
    const { config, version, storage } = this.#parts;
    const { access, origins, directory, regions } = this.#sources;
    const { cluster, region, node } = config;
    const { keyBytesMax, valueBytesMax, listLimitMax } = config.limits;
    // A reload changes `clientLimits` in place, and the prototype makes that visible without a copy per call.
    const limits = Object.assign(Object.create(config.clientLimits) as typeof config.clientLimits, {
      keyBytesMax,
      valueBytesMax,
      listLimitMax,
    });
    return {
      cluster,
      region,
      node,
      version,
      limits: () => limits,
      staleReadPrefixes: () => config.staleReadPrefixes,
      isAccessControlled: () => access.isOn,
      callerOf: (token) => this.#calls.callerFor(access.callerOf(token)),
      foreignOrigin: (request) =>
        origins.classify(request as OriginRequest) === 'foreign'
          ? foreignOriginMessage(request as OriginRequest)
          : null,
      unavailable: () => this.#calls.notReadyReason?.detail ?? null,
      raft: () => raftOf(this.#sources),
      leaderContact: () => ({
        hasLeader: raftOf(this.#sources).leader !== null,
        stalenessMs: this.#sources.stalenessMs(),
      }),
      members: () =>
        directory().map((member) => ({
          node: member.node,
          isLearner: member.role === 'learner',
          peerUrl: member.peerUrl,
          etcdUrl: this.#etcdUrls.get(member.node) ?? null,
        })),
      regions: () => [
        region,
        ...regions().flatMap((other) => (other.state === 'up' || other.state === 'down' ? [other.region] : [])),
      ],
      storage: () => storage.stats(),
      logError: (error) => this.#logError(error),
    };
  }

  #logError(error: unknown): void {
    this.#parts.log.error({ err: error }, 'a front end failed to handle a call');
  }
}

/** A removed region shows no leader, so that the health checks of etcd and Consul fail. */
function raftOf({ status, isRegionRemoved }: FrontEndSources): FrontEndRaft {
  const [group] = status().partitions;
  if (group === undefined) return { term: 0, leader: null, commitIndex: 0, appliedIndex: 0 };
  const { term, leader, quorum, commit, applied } = group;
  return { term, leader: quorum && !isRegionRemoved() ? leader : null, commitIndex: commit, appliedIndex: applied };
}

/** Sends each operation until it succeeds, which in a rolling upgrade takes until the last node is upgraded. Rejects when aborted. */
async function prepareRegion({ requests, log, signal }: Preparation): Promise<void> {
  const backoff = new Backoff({ minMs: 50, maxMs: 2_000 }, cryptoRandom());
  const quietUntilMs = performance.now() + quietMs;
  let reported = '';
  for (const operation of operations) {
    for (;;) {
      const answer = await requests.ask({ operation, timeoutMs: null }, null).answer;
      if (answer.kind === 'historyStatus' && answer.partitions.length > 1)
        log.error(
          `the etcd and Consul APIs require one partition, but this region has ${answer.partitions.length}; remove etcdPort and consulPort, or restore a backup into a new cluster`,
        );
      if (answer.kind !== 'error') break;
      if (performance.now() > quietUntilMs && answer.detail !== reported) {
        reported = answer.detail;
        log.warn({ code: answer.code }, `the etcd and Consul APIs cannot serve yet: ${answer.detail}`);
      }
      await pause(backoff.nextMs(), null, { signal });
    }
  }
}
