import { nodeId, type NodeId } from '@skerry/base';
import type { ErrorCode } from '@skerry/protocol';
import { handshakeFeatures, unversionedRelease, releaseText, type NodeStatus } from '@skerry/replica';
import { listenBacklog, queueConnections, type ServerTls } from '@skerry/sockets';
import type { FastifyInstance } from 'fastify';
import {
  SkerryNode,
  fatalOf,
  systemRuntime,
  type NodeAccess,
  type Fatal,
  type NotReadyReason,
  type ReplicaLike,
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
import { exposureWarning } from '../network/exposure.ts';
import { plaintextWarnings } from '../config/plaintext-warnings.ts';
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
 * Connects a {@link SkerryNode} to its ports, its peers and the other regions. The replica is created last, because it
 * announces addresses that are known only once the ports are open.
 */
export class NodeServer {
  readonly #parts: NodeServerParts;
  readonly #core: SkerryNode;
  readonly access: NodeAccess;
  readonly origins: Origins;
  readonly maintenance: Maintenance;
  readonly #webSockets: WebSocketApi;
  readonly #http: HttpApi;
  readonly #frontEnds: FrontEnds;
  readonly #admin: FastifyInstance;
  readonly #scrub: BackgroundScrub;
  readonly #polls = new StatusPolls(systemRuntime);
  readonly #node: NodeId;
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
    this.#node = nodeId(config.node);
    const core = new SkerryNode(config, { ...accessPartsOf(config, log), storage });
    this.#core = core;
    this.access = core.access;
    const { clusterNowMs } = core;
    const { partitions: partitionCount, clientLimits } = config;
    const origins = new Origins(config.allowedOrigins, {
      onForeign: (why) => log.warn(`rejected a request: ${why}`),
      consoles: () => consoleOrigins(core.replica?.status.regions() ?? []),
      trustsMachine: isUnsecured(config),
    });
    this.origins = origins;
    this.#webSockets = new WebSocketApi(core.gateway, origins);
    const forApis = {
      requests: core.requests,
      access: this.access,
      origins,
      timing: config.timing,
      clusterNowMs,
      countRequest: (operation: string) => core.gateway.countRequest(operation),
      countError: (code: ErrorCode) => core.gateway.countError(code),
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
      seen: () => core.replica?.status.seen() ?? { version: -1, partitions: [] },
      log,
    });
    this.#frontEnds = new FrontEnds(parts, {
      ...forApis,
      status: () => this.status(),
      isRegionRemoved: () => core.isRegionRemoved,
      stalenessMs: () => core.observeReplica()?.status.stalenessMs,
      directory: () => core.directory,
      regions: () => this.#regions(),
    });
    core.readiness.addApis([this.#http, this.#frontEnds]);
    this.maintenance = new Maintenance(parts, {
      requests: core.requests,
      status: () => this.status(),
      directory: () => core.directory,
      mesh: () => this.#mesh,
      isServing: () => core.readiness.notReadyReason === null,
      isRemoved: () => this.#isRemoved,
      stoppedPartitions: () => core.replica?.status.stoppedPartitions() ?? [],
    });
    this.#admin = makeAdminApi({
      config,
      node: core,
      polls: this.#polls,
      started: () => {
        const [replica, loop, mesh, links] = [core.replica, core.loop, this.#mesh, this.#links];
        return replica && loop && mesh && links && { replica, loop, mesh, links };
      },
      log,
      // Process supervisors run health checks on this port, and have no client certificates.
      tls: tls('none'),
      origins,
      requests: core.requests,
      access: this.access,
      metrics: nodeMetrics(parts, {
        requests: core.requests,
        access: this.access,
        gateway: core.gateway,
        http: this.#http,
        frontEnds: this.#frontEnds,
        maintenance: this.maintenance,
        adminErrorCounts: this.#adminErrorCounts,
        status: () => this.status(),
        started: () => ({ replica: core.replica, loop: core.loop, mesh: this.#mesh, links: this.#links }),
        recordsScrubbed: () => this.#scrub.recordsChecked,
      }),
      status: () => this.status(),
      describe: (rights) => this.#describe(rights),
      members: () => core.directory,
      regions: () => this.#regions(),
      storagePendingMs: () => Math.round(storage.pendingForMs()),
      countError: (code) => this.#adminErrorCounts.set(code, (this.#adminErrorCounts.get(code) ?? 0) + 1),
      stopping: () => this.#stopped !== null,
      notReadyReason: () => core.notReadyReason,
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
      members: () => core.directory,
      regions: () => this.#regions(),
      certificates,
      warn: (message) => this.#parts.log.warn(message),
    });
    this.#scrub = new BackgroundScrub({
      scrub: (options) => storage.scrub(options),
      intervalMs: config.scrubIntervalMs,
      onRepeat: () => core.replica?.scrubValues(),
      onFailure: (cause) => this.fail(cause),
    });
  }

  /** The handler for incoming peer connections, or null if there is none yet. */
  get peerAcceptor(): PeerAcceptor | null {
    return this.#mesh ?? this.#bootstrapCheck;
  }

  /** The feature words that this node currently sends in its peer handshake. */
  get features(): readonly string[] {
    const version = `cluster-version=${releaseText(this.#core.replica?.status.clusterVersion ?? unversionedRelease)}`;
    const words = [
      ...handshakeFeatures,
      version,
      ...this.#frontEnds.handshakeFeatures,
      ...(this.#core.replica?.admissionTokens() ?? []),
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
    const { config, openFiles, log } = this.#parts;
    for (const { what, todo } of plaintextWarnings(config)) log.warn(`${what} ${todo}`);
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
    const reject = (notReadyReason: NotReadyReason): void => this.#core.readiness.setNotReady(notReadyReason);
    this.#bootstrapCheck = startBootstrapCheck(this.#parts, events, { lost, reject });
  }

  /** Starts the replica. With `onCaughtUp`, the node is joining: it catches up, calls `onCaughtUp`, and only then serves. */
  start(replica: ReplicaLike, onCaughtUp: (() => Promise<void>) | null = null): void {
    const { config, storage, log, certificates, makeLink } = this.#parts;
    this.#bootstrapCheck?.stop();
    this.#isJoining = onCaughtUp !== null;
    const snapshot = (): StatusSnapshot => statusSnapshotOf(this.status(), this.#core.replica);
    logStatusChanges({ ...snapshot(), restoreAwaits: [] }, snapshot, { log, polls: this.#polls });
    const loop = this.#core.attach(replica, {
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
    if (replica.status.historyConflict !== null) return this.#standAside(loop);
    this.#mesh = new PeerMesh({
      own: helloOf(this.#parts),
      certificates,
      features: () => this.features,
      contacts: contactsOf(config),
      incarnations: new Incarnations(storage),
      isMember: (node) => mayBeMember(node, replica.status.node(), this.#core.directory),
      isReplacement: (hello, theirs) => replica.acceptsReplacement(hello, theirs),
      clusterVersion: () => replica.status.clusterVersion,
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
          // The replica must have a relayed announcement before the gate releases that region's frames.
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
        incarnationRejectedBy: (by) => this.#core.readiness.setNotReady(lostDataDirectory(config, by)),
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
      this.#core.replica?.status.node() ?? {
        node: this.#node,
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
    this.#core.loop?.setStorageFull(full, isStalled);
  }

  /** Stops the node immediately; see {@link Fatal}. */
  fail(cause: unknown): void {
    this.#failure ??= cause;
    this.#core.loop?.fail(cause);
  }

  /** Removes all other members from the region (`--sole-survivor`), and resolves when that is done. */
  async recoverAsSoleSurvivor(): Promise<void> {
    const isStopped = (): boolean => this.#stopped !== null;
    this.maintenance.isRecovering = true;
    await continueAsSoleSurvivor(this.#core.requests, {
      node: this.#node,
      members: () => this.#core.directory,
      isStopped,
      ...this.#parts,
    });
    this.maintenance.isRecovering = false;
  }

  /** Like {@link fail}, for errors that occur before the replica exists. */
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

  /** Runs the replica for status and backups only. Without connections, the peers count the node as down. */
  #standAside(loop: TurnLoop): void {
    loop.start();
    if (this.#failure !== null) loop.fail(this.#failure);
    void this.#serve();
  }

  async #serve(): Promise<void> {
    await this.#core.serve();
    this.#core.trackDepartures();
    const exposed = this.#exposureWarning();
    if (exposed !== null) this.#parts.log.warn(`INSECURE: ${exposed}`);
  }

  async #serveWhenCaughtUp(onCaughtUp: () => Promise<void>): Promise<void> {
    await this.#core.catchUp();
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
    this.#core.readiness.stop();
    this.maintenance.stop();
    const isStopped = (): boolean => this.#core.loop?.stopped !== false;
    const transfer = { node: this.#node, status: () => this.status(), isStopped, log };
    await transferAllLeadership(this.#core.requests, {
      ...transfer,
      msMax: Math.min(leadershipTransferMsMax, leftMs()),
    });
    const apis = [this.#webSockets, this.#http, this.#frontEnds];
    // A call that waits for a halted partition never finishes, and a long outage would make clients fail over.
    const isHalted = (this.#core.replica?.status.stoppedPartitions().length ?? 0) > 0;
    const drainMs = isHalted ? Math.min(haltedDrainMsMax, leftMs()) : leftMs();
    await Promise.all(apis.map((api) => api.stop(drainMs, () => this.#isRemoved)));
    this.#stopBackground();
    this.#core.loop?.saveApplied();
    this.#mesh?.stop();
    this.#core.loop?.stop();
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
    this.#core.stopBackground();
    this.#peerListener?.close();
    this.#bootstrapCheck?.stop();
  }

  #closeConnections(): void {
    this.maintenance.stop();
    this.#stopBackground();
    this.#core.loop?.stop();
    this.#core.gateway.terminate();
    this.#mesh?.terminate();
    this.#links?.carrier.terminate();
    void this.#http.terminate();
    this.#frontEnds.terminate();
    void this.#admin.close();
    this.#admin.server.closeAllConnections();
  }

  get #isRemoved(): boolean {
    return this.#core.replica?.status.isRemoved === true;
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
    const upgrade = this.#core.replica?.status.upgradeStatus() ?? null;
    const outOfService = this.#core.replica?.status.outOfService().map((one) => visibleTo(rights, one)) ?? [];
    const started = { outOfService, replica: this.#core.replica, links: this.#links, mesh: this.#mesh };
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
      notReady: this.#core.notReadyReason?.detail ?? null,
      clients: this.#core.gateway.connectionCount,
      connectedPeers: this.#mesh?.connected() ?? [],
      cut: this.#mesh?.cutNodes() ?? [],
      link: config.link,
      links: this.#links?.describe() ?? [],
      linkError: this.#links?.carrier.error() ?? null,
      cutRegions: this.#links?.cutRegions() ?? [],
      faultInjection: config.unsafeFaultInjection,
    };
  }

  #regions(): ReturnType<ReplicaLike['status']['regions']> {
    return this.#core.replica?.status.regions() ?? [];
  }
}
