import { nodeId, type NodeId } from '@skerry/base';
import type { ErrorCode } from '@skerry/protocol';
import { clusterVersionField, handshakeFeatures, type NodeStatus } from '@skerry/replica';
import { listenBacklog, queueConnections, type ServerTls } from '@skerry/sockets';
import type { FastifyInstance } from 'fastify';
import {
  SkerryNode,
  fatalOf,
  systemRuntime,
  type NodeAccess,
  type Fatal,
  type NotReadyReason,
  type NodeCoreLike,
  type Rights,
  type TurnLoop,
} from '@skerry/node';
import { makeAdminApi } from '../admin/admin-api.ts';
import { tokenOf } from '../http/callers.ts';
import { configuredRegions, unconfiguredRegionWarnings } from '../admin/unnamed-regions.ts';
import { visibleTo } from '../admin/out-of-service.ts';
import { addRelay } from '../admin/relay.ts';
import { statusSnapshotOf, logStatusChanges } from '../admin/reporter.ts';
import { StatusPolls } from '../admin/status-polls.ts';
import { BackgroundScrub } from './background-scrub.ts';
import { alwaysRequiresToken, exposureWarning } from '../config/exposure.ts';
import { FrontEnds, type FrontEndUrls } from '../front-ends/front-ends.ts';
import { transferAllLeadership, leadershipTransferMsMax } from '../lifecycle/leadership-transfer.ts';
import { HttpApi } from '../http/http-api.ts';
import { lostDataDirectory } from '../lifecycle/directory-reasons.ts';
import { startBootstrapCheck, type BootstrapEvents } from '../lifecycle/bootstrap.ts';
import { continueAsSoleSurvivor, mayBeMember } from '../lifecycle/membership.ts';
import { autoJoinFeature } from '../maintenance/auto-join-admitter.ts';
import { Maintenance } from '../maintenance/maintenance.ts';
import { consoleOrigins, Origins } from '../network/origins.ts';
import { emptyNodeFeatures } from '../peers/features.ts';
import { Incarnations } from '../peers/incarnations.ts';
import type { PeerAcceptor, PeerListener, Upgrade } from '../peers/listener.ts';
import { PeerMesh } from '../peers/mesh.ts';
import type { BootstrapCheck } from '../peers/bootstrap-check.ts';
import { cryptoRandom } from '../runtime/random.ts';
import { LinkedRegions } from '../links/region-link.ts';
import { nodeWarnings } from './node-warnings.ts';
import { nodeMetrics } from './node-metrics.ts';
import { advertisedUrls, contactsOf, helloOf, type NodeServerParts, type Urls } from '../lifecycle/node-parts.ts';
import { isUnsecured } from './reload.ts';
import type { StatusSnapshot } from '../admin/status-changes.ts';
import { WebSocketApi } from '../clients/websocket-api.ts';
import { accessPartsOf } from './access-parts.ts';

export type { NodeStorage, Urls } from '../lifecycle/node-parts.ts';

const haltedDrainMsMax = 250;

/**
 * Connects a {@link SkerryNode} to its ports, its peers and the other regions. The core is created last, because it
 * announces addresses that are known only once the ports are open.
 */
export class NodeServer {
  readonly #parts: NodeServerParts;
  readonly #node: SkerryNode;
  readonly access: NodeAccess;
  readonly origins: Origins;
  readonly maintenance: Maintenance;
  readonly #webSockets: WebSocketApi;
  readonly #http: HttpApi;
  readonly #frontEnds: FrontEnds;
  readonly #admin: FastifyInstance;
  readonly #scrub: BackgroundScrub;
  readonly #polls = new StatusPolls(systemRuntime);
  readonly #nodeId: NodeId;
  readonly #adminErrorCounts: Map<ErrorCode, number> = new Map();
  #mesh: PeerMesh | null = null;
  /** Checks with the other voters whether a node without data may start. Null if no check was started. */
  #bootstrapCheck: BootstrapCheck | null = null;
  /** True while the node has joined an existing region and is still catching up. */
  #isJoining = false;
  #links: LinkedRegions | null = null;
  #peerListener: PeerListener | null = null;
  #urls: Urls & FrontEndUrls = { clientUrl: '', peerUrl: '', adminUrl: '' };
  #stopped: Promise<void> | null = null;
  /** Storage events that arrived before the loop was created. */
  #storageFull = false;
  #storageStalled = false;
  #failure: unknown = null;
  #hasUnconfiguredRegions = false;

  constructor(parts: NodeServerParts) {
    this.#parts = parts;
    const { config, storage, log, version, certificates } = parts;
    const tls = (callers: ServerTls['callers']): ServerTls | null =>
      certificates === null ? null : { certificates, callers };
    this.#nodeId = nodeId(config.node);
    const settings = { ...config, secure: alwaysRequiresToken(config) };
    const node = new SkerryNode(settings, { ...accessPartsOf(config, log), storage });
    this.#node = node;
    this.access = node.access;
    const { clusterNowMs } = node;
    const { partitions: partitionCount, clientLimits } = config;
    const origins = new Origins(config.allowedOrigins, {
      onForeign: (why) => log.warn(`rejected a request: ${why}`),
      consoles: () => consoleOrigins(node.core?.status.regions() ?? []),
      trustsMachine: isUnsecured(config),
    });
    this.origins = origins;
    this.#webSockets = new WebSocketApi(node.gateway, origins);
    const forApis = {
      requests: node.requests,
      access: this.access,
      origins,
      timing: config.timing,
      clusterNowMs,
      countRequest: (operation: string) => node.gateway.countRequest(operation),
      countError: (code: ErrorCode) => node.gateway.countError(code),
    };
    this.#http = new HttpApi({
      ...forApis,
      version,
      tls: tls(config.tlsClients ? 'required' : 'none'),
      region: config.region,
      partitionCount,
      limits: clientLimits,
      valueBytesMax: config.limits.valueBytesMax,
      rollbackLimits: () => ({ ...config.limits, frameBytesMax: clientLimits.frameBytesMax }),
      hasOtherRegions: () => (node.core?.status.regions().length ?? 1) > 1,
      hasGlobalConditions: () => node.core?.status.hasGlobalConditions ?? false,
      life: () => node.life,
      seen: () => node.core?.status.seen() ?? { version: -1, partitions: [] },
      clusterVersion: () => node.core?.status.clusterVersion ?? 0,
      log,
    });
    this.#frontEnds = new FrontEnds(parts, {
      ...forApis,
      status: () => this.status(),
      isRegionRemoved: () => node.isRegionRemoved,
      stalenessMs: () => node.observeCore()?.status.stalenessMs,
      directory: () => node.directory,
      regions: () => this.#regions(),
    });
    node.readiness.addApis([this.#http, this.#frontEnds]);
    this.maintenance = new Maintenance(parts, {
      requests: node.requests,
      status: () => this.status(),
      directory: () => node.directory,
      mesh: () => this.#mesh,
      isServing: () => node.readiness.notReadyReason === null,
      isRemoved: () => this.#isRemoved,
      stoppedPartitions: () => node.core?.status.stoppedPartitions() ?? [],
    });
    this.#admin = makeAdminApi({
      config,
      node,
      polls: this.#polls,
      started: () => {
        const [core, loop, mesh, links] = [node.core, node.loop, this.#mesh, this.#links];
        return core && loop && mesh && links && { core, loop, mesh, links };
      },
      log,
      // Process supervisors run health checks on this port, and have no client certificates.
      tls: tls('none'),
      origins,
      requests: node.requests,
      access: this.access,
      metrics: nodeMetrics(parts, {
        requests: node.requests,
        access: this.access,
        gateway: node.gateway,
        http: this.#http,
        frontEnds: this.#frontEnds,
        maintenance: this.maintenance,
        adminErrorCounts: this.#adminErrorCounts,
        status: () => this.status(),
        started: () => ({ core: node.core, loop: node.loop, mesh: this.#mesh, links: this.#links }),
        recordsScrubbed: () => this.#scrub.recordsChecked,
      }),
      status: () => this.status(),
      describe: (rights) => this.#describe(rights),
      members: () => node.directory,
      regions: () => this.#regions(),
      storagePendingMs: () => Math.round(storage.pendingForMs()),
      countError: (code) => this.#adminErrorCounts.set(code, (this.#adminErrorCounts.get(code) ?? 0) + 1),
      stopping: () => this.#stopped !== null,
      notReadyReason: () => node.notReadyReason,
      hasCaughtUp: () => this.maintenance.hasCaughtUp(),
      rollingNotReadyReason: () => this.maintenance.rollingNotReadyReason(),
    });
    addRelay({
      own: config,
      client: this.#http.app.server,
      admin: this.#admin,
      upgrade: (request, socket, head) => this.#webSockets.upgrade(request, socket, head),
      admits: async (request) =>
        origins.classify(request) !== 'foreign' && this.access.admits(tokenOf(request.headers)),
      members: () => node.directory,
      regions: () => this.#regions(),
      certificates,
      warn: (message) => this.#parts.log.warn(message),
    });
    this.#scrub = new BackgroundScrub({
      scrub: (options) => storage.scrub(options),
      intervalMs: config.scrubIntervalMs,
      onRepeat: () => node.core?.scrubValues(),
      onFailure: (cause) => this.fail(cause),
    });
  }

  /** The handler for incoming peer connections, or null if there is none yet. */
  get peerAcceptor(): PeerAcceptor | null {
    return this.#mesh ?? this.#bootstrapCheck;
  }

  /** The feature words that this node currently sends in its peer handshake. */
  get features(): readonly string[] {
    const version = clusterVersionField(this.#node.core?.status.clusterVersion ?? 0);
    const words = [
      ...handshakeFeatures,
      version,
      ...this.#frontEnds.handshakeFeatures,
      ...(this.#node.core?.admissionTokens() ?? []),
    ];
    if (this.#mesh === null && this.#bootstrapCheck !== null) return [...words, this.#bootstrapCheck.stateFeature];
    if (!this.#isJoining) return words;
    return [
      ...words,
      emptyNodeFeatures.waits,
      ...(this.#parts.config.autoJoin ? [autoJoinFeature(this.#urls.peerUrl)] : []),
    ];
  }

  /** Accepts connections from other regions. Null before the start, or if the link does not use the peer port. */
  get linkUpgrade(): Upgrade | null {
    return this.#links?.carrier.upgrade ?? null;
  }

  /** Opens the ports, and returns their addresses. */
  async listen(peerListener: PeerListener): Promise<Urls & FrontEndUrls> {
    const { config, openFiles } = this.#parts;
    this.#peerListener = peerListener;
    queueConnections(this.#http.app.server, openFiles.budget.clients);
    queueConnections(this.#admin.server, openFiles.budget.admin);
    await this.#http.app.listen({ host: config.host, port: config.clientPort, backlog: listenBacklog });
    await this.#admin.listen({ host: config.host, port: config.adminPort });
    const ports = { client: this.#http.app.server, peer: peerListener.port, admin: this.#admin.server };
    const urls = advertisedUrls(this.#parts, ports);
    this.#urls = { ...urls, ...(await this.#frontEnds.listen(urls.clientUrl)) };
    return this.#urls;
  }

  /** Checks that the region is new, before this node votes or serves. `lost` is an earlier start's result. */
  checkBootstrap(lost: NotReadyReason | null, events: BootstrapEvents): void {
    const reject = (notReadyReason: NotReadyReason): void => this.#node.readiness.setNotReady(notReadyReason);
    this.#bootstrapCheck = startBootstrapCheck(this.#parts, events, { lost, reject });
  }

  /** Starts the core. With `onCaughtUp`, the node is joining: it catches up, calls `onCaughtUp`, and only then serves. */
  start(core: NodeCoreLike, onCaughtUp: (() => Promise<void>) | null = null): void {
    const { config, storage, log, certificates, makeLink } = this.#parts;
    this.#bootstrapCheck?.stop();
    this.#isJoining = onCaughtUp !== null;
    const snapshot = (): StatusSnapshot => statusSnapshotOf(this.status(), this.#node.core, config.region);
    logStatusChanges({ ...snapshot(), restoreAwaits: [], olderDisks: [] }, snapshot, { log, polls: this.#polls });
    const loop = this.#node.attach(core, {
      send: (to, messages) => this.#mesh?.send(to, messages),
      link: (effects) => this.#links?.performEffects(effects),
      onDirectory: (entries) => {
        this.#mesh?.setDirectory(entries);
        this.maintenance.announce();
      },
      onRegions: (entries) => {
        this.#mesh?.rejectOldPeers();
        this.#links?.setRegions(entries);
        this.#logUnconfiguredRegions();
      },
      onOutdated: (peer) => {
        log.error({ peer }, 'the data directory lacks committed entries: leaving the region');
        if (this.#stopped === null) this.#parts.onUnfit();
      },
      onHistoryConflict: () => {
        if (this.#mesh !== null && this.#stopped === null) this.#parts.onUnfit();
      },
      onLives: (lives) => this.#links?.setLives(lives),
      onFlushed: (effects) => this.#polls.onTurn(effects),
      onFatal: (fatal) => this.#abort(fatal),
    });
    if (core.status.historyConflict !== null) return this.#standAside(loop);
    this.#mesh = new PeerMesh({
      own: helloOf(this.#parts),
      certificates,
      features: () => this.features,
      contacts: contactsOf(config),
      incarnations: new Incarnations(storage),
      isMember: (node) => mayBeMember(node, core.status.node(), this.#node.directory),
      isReplacement: (hello, theirs) => core.acceptsReplacement(hello, theirs),
      clusterVersion: () => core.status.clusterVersion,
      limits: config.peerLimits,
      events: {
        peerUp: (node, theirs) => {
          this.#polls.wake();
          loop.peerUp(node, theirs);
        },
        peerDown: (node, reset) => {
          this.#polls.wake();
          loop.peerDown(node, reset);
        },
        receive: (from, messages) => {
          // The core must have a relayed announcement before the gate releases that region's frames.
          loop.receive(from, messages);
          this.#links?.gate.inspectRelayed(messages);
        },
        onHello: (hello, theirs) => {
          this.maintenance.onHandshake(hello, theirs);
          this.#frontEnds.recordPeerHandshake(hello.node, theirs);
        },
        linksChanged: () => this.maintenance.announce(),
        fail: (cause) => loop.fail(cause),
        // After a replacement, a peer that was down may wrongly report that this node has lost its data.
        incarnationRejectedBy: (by) => this.#node.readiness.setNotReady(lostDataDirectory(config, by)),
      },
      random: cryptoRandom(),
      log,
    });
    this.#links = new LinkedRegions((events) => makeLink(config, events, log, certificates), loop.linkEvents, log);
    loop.start();
    this.#mesh.start();
    this.maintenance.start();
    this.#scrub.start();
    if (this.#storageFull) loop.setStorageFull(true, this.#storageStalled);
    if (this.#failure !== null) loop.fail(this.#failure);
    if (onCaughtUp === null) void this.#serve();
    else this.#serveWhenCaughtUp(onCaughtUp).catch((error: unknown) => this.fail(error));
  }

  status(): NodeStatus {
    return (
      this.#node.core?.status.node() ?? {
        node: this.#nodeId,
        partitions: [],
        storageFull: this.#storageFull,
        peers: [],
      }
    );
  }

  setStorageFull(full: boolean, isStalled: boolean): void {
    this.#polls.wake();
    this.#storageFull = full;
    this.#storageStalled = isStalled;
    const effect = isStalled ? 'rejecting writes, and its reserve is used up' : 'rejecting writes that need space';
    this.#parts.log.warn({ full }, full ? `the disk is full: ${effect}` : 'the disk has free space again');
    this.#node.loop?.setStorageFull(full, isStalled);
  }

  /** Stops the node immediately; see {@link Fatal}. */
  fail(cause: unknown): void {
    this.#failure ??= cause;
    this.#node.loop?.fail(cause);
  }

  /** Removes all other members from the region (`--sole-survivor`), and resolves when that is done. */
  async recoverAsSoleSurvivor(): Promise<void> {
    const isStopped = (): boolean => this.#stopped !== null;
    this.maintenance.isRecovering = true;
    await continueAsSoleSurvivor(this.#node.requests, {
      node: this.#nodeId,
      members: () => this.#node.directory,
      isStopped,
      ...this.#parts,
    });
    this.maintenance.isRecovering = false;
  }

  /** Like {@link fail}, for errors that occur before the core exists. */
  failBeforeStart(cause: unknown): void {
    if (this.#stopped === null) this.#abort(fatalOf(cause));
  }

  /** Graceful shutdown: transfers leadership, drains and redirects clients, and makes queued writes durable. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  /** Drops all connections and closes the storage, after a failed start or to simulate a crash in tests. */
  async terminate(): Promise<void> {
    this.#stopped ??= Promise.resolve();
    this.#closeConnections();
    await this.#parts.storage.close();
  }

  /** Runs the core for status and backups only. Without connections, the peers count the node as down. */
  #standAside(loop: TurnLoop): void {
    loop.start();
    if (this.#failure !== null) loop.fail(this.#failure);
    void this.#serve();
  }

  async #serve(): Promise<void> {
    await this.#node.serve();
    this.#node.trackDepartures();
    const exposed = this.#exposureWarning();
    if (exposed !== null) this.#parts.log.warn(`INSECURE: ${exposed}`);
  }

  async #serveWhenCaughtUp(onCaughtUp: () => Promise<void>): Promise<void> {
    await this.#node.catchUp();
    await onCaughtUp();
    this.#isJoining = false;
    this.#parts.log.info('the node has caught up with the region and is ready');
    await this.#serve();
  }

  async #stop(): Promise<void> {
    const { config, log } = this.#parts;
    const startedMs = performance.now();
    const leftMs = (): number => Math.max(0, config.stopMsMax - (performance.now() - startedMs));
    log.info('stopping: transferring leadership');
    this.#node.readiness.stop();
    this.maintenance.stop();
    const isStopped = (): boolean => this.#node.loop?.stopped !== false;
    const transfer = { node: this.#nodeId, status: () => this.status(), isStopped, log };
    await transferAllLeadership(this.#node.requests, {
      ...transfer,
      msMax: Math.min(leadershipTransferMsMax, leftMs()),
    });
    const apis = [this.#webSockets, this.#http, this.#frontEnds];
    // A call that waits for a halted partition never finishes, and a long outage would make clients fail over.
    const isHalted = (this.#node.core?.status.stoppedPartitions().length ?? 0) > 0;
    const drainMs = isHalted ? Math.min(haltedDrainMsMax, leftMs()) : leftMs();
    await Promise.all(apis.map((api) => api.stop(drainMs, () => this.#isRemoved)));
    this.#stopBackground();
    this.#node.loop?.saveApplied();
    this.#mesh?.stop();
    this.#node.loop?.stop();
    await Promise.all([this.#links?.carrier.link.close(), this.#admin.close(), this.#parts.storage.close()]);
    log.info({ tookMs: Math.round(performance.now() - startedMs) }, 'stopped');
  }

  #abort(fatal: Fatal): void {
    this.#parts.log.fatal({ kind: fatal.kind, exitCode: fatal.exitCode }, fatal.message);
    this.#stopped ??= Promise.resolve();
    this.#closeConnections();
    this.#parts.onFatal(fatal);
  }

  #stopBackground(): void {
    this.#scrub.stop();
    this.#polls.stop();
    this.#parts.certificates?.stop();
    this.#node.stopBackground();
    this.#peerListener?.close();
    this.#bootstrapCheck?.stop();
  }

  #closeConnections(): void {
    this.maintenance.stop();
    this.#stopBackground();
    this.#node.loop?.stop();
    this.#node.gateway.terminate();
    this.#mesh?.terminate();
    this.#links?.carrier.terminate();
    void this.#http.terminate();
    this.#frontEnds.terminate();
    void this.#admin.close();
    this.#admin.server.closeAllConnections();
  }

  get #isRemoved(): boolean {
    return this.#node.core?.status.isRemoved === true;
  }

  #logUnconfiguredRegions(): void {
    const { config, log } = this.#parts;
    const [warning] = unconfiguredRegionWarnings(config, this.#regions());
    if (warning !== undefined && !this.#hasUnconfiguredRegions) log.warn(`${warning.what} ${warning.todo}`);
    this.#hasUnconfiguredRegions = warning !== undefined;
  }

  #exposureWarning(): string | null {
    return exposureWarning(this.#parts.config, { hasRules: this.access.table.isOn });
  }

  #describe(rights: Rights): object {
    const { config, version, storage, openFiles, memoryLimitBytes } = this.#parts;
    const { replica, incarnation } = storage.identity;
    const upgrade = this.#node.core?.status.upgradeStatus() ?? null;
    const outOfService = this.#node.core?.status.outOfService().map((one) => visibleTo(rights, one)) ?? [];
    const started = { outOfService, core: this.#node.core, links: this.#links, mesh: this.#mesh };
    return {
      version,
      upgrade,
      cluster: config.cluster,
      region: config.region,
      replica,
      incarnation,
      ...this.#urls,
      uptimeSeconds: Math.round(process.uptime()),
      stopping: this.#stopped !== null,
      exposed: this.#exposureWarning(),
      warnings: nodeWarnings(config, { ...started, access: this.access, upgrade, openFiles, memoryLimitBytes }),
      outOfService,
      configuredRegions: configuredRegions(config),
      notReady: this.#node.notReadyReason?.detail ?? null,
      clients: this.#node.gateway.connectionCount,
      previousClients: this.#node.gateway.previousClientCount,
      connectedPeers: this.#mesh?.connected() ?? [],
      cut: this.#mesh?.cutNodes() ?? [],
      link: config.link,
      links: this.#links?.describe() ?? [],
      linkError: this.#links?.carrier.error() ?? null,
      cutRegions: this.#links?.cutRegions() ?? [],
      faultInjection: config.unsafeFaultInjection,
    };
  }

  #regions(): ReturnType<NodeCoreLike['status']['regions']> {
    return this.#node.core?.status.regions() ?? [];
  }
}
