import { nodeId, regionId, type NodeId } from '@skerry/base';
import { isRenewal, isWrite, type ErrorCode } from '@skerry/protocol';
import {
  handshakeFeatures,
  unversionedRelease,
  releaseText,
  type DirectoryEntry,
  type NodeStatus,
  type RequestHandle,
} from '@skerry/replica';
import { listenBacklog, queueConnections, type ServerTls } from '@skerry/sockets';
import type { FastifyInstance } from 'fastify';
import { makeAdminApi } from '../admin/admin-api.ts';
import { tokenOf } from '../http/callers.ts';
import { NodeAccess } from '../policies/node-access.ts';
import { configuredRegions, unconfiguredRegionWarnings } from '../admin/unnamed-regions.ts';
import { addRelay } from '../admin/relay.ts';
import { statusSnapshotOf, logStatusChanges } from '../admin/reporter.ts';
import { BackgroundScrub } from './background-scrub.ts';
import { ClientGateway } from '../clients/gateway.ts';
import { exposureWarning } from '../network/exposure.ts';
import { fatalOf, type Fatal } from '../runtime/fatal.ts';
import { FrontEnds, type FrontEndUrls } from '../front-ends/front-ends.ts';
import { transferAllLeadership, leadershipTransferMsMax } from '../lifecycle/leadership-transfer.ts';
import { HttpApi } from '../http/http-api.ts';
import {
  joining,
  lostDataDirectory,
  regionRemoved,
  removed,
  starting,
  type NotReadyReason,
} from '../lifecycle/not-ready-reason.ts';
import { startBootstrapCheck, type BootstrapEvents } from '../lifecycle/bootstrap.ts';
import { continueAsSoleSurvivor, mayBeMember, untilCaughtUp } from '../lifecycle/membership.ts';
import { Readiness } from '../lifecycle/readiness.ts';
import { TurnLoop } from '../loop/loop.ts';
import { autoJoinFeature } from '../maintenance/auto-join-admitter.ts';
import { Maintenance } from '../maintenance/maintenance.ts';
import { consoleOrigins, Origins } from '../network/origins.ts';
import { emptyNodeFeatures } from '../peers/features.ts';
import { Incarnations } from '../peers/incarnations.ts';
import type { PeerAcceptor, PeerListener, Upgrade } from '../peers/listener.ts';
import { PeerMesh } from '../peers/mesh.ts';
import type { BootstrapCheck } from '../peers/bootstrap-check.ts';
import { RecordPurges } from '../delivery/services/purge/record-purges.ts';
import { ReportSweep } from '../delivery/services/purge/report-sweep.ts';
import { cryptoRandom } from '../runtime/random.ts';
import { LinkedRegions } from '../links/region-link.ts';
import { nodeWarnings } from './node-warnings.ts';
import { nodeMetrics } from './node-metrics.ts';
import { advertisedUrls, contactsOf, helloOf, type NodeServerParts, type Urls } from '../lifecycle/node-parts.ts';
import { isUnsecured } from './reload.ts';
import { readClocks, type ReplicaLike } from '../loop/replica-like.ts';
import { OpenRequests } from '../requests/requests.ts';
import { SchemaStage } from '../delivery/checks/schemas/schema-stage.ts';
import type { Caller } from '../callers/table.ts';
import type { StatusSnapshot } from '../admin/status-changes.ts';
import { RuleFreshness } from '../delivery/checks/change-rules/freshness.ts';
import { RuleStage } from '../delivery/checks/change-rules/rule-stage.ts';

export type { NodeStorage, Urls } from '../lifecycle/node-parts.ts';

/**
 * Owns and connects all components of a node except its `Replica`. The replica is created last, because it announces
 * addresses that are known only once the ports are open. Until then, clients are rejected.
 */
export class NodeServer {
  readonly #parts: NodeServerParts;
  readonly #requests: OpenRequests;
  readonly #ruleFreshness: RuleFreshness;
  readonly #purges: RecordPurges;
  readonly #reportSweep: ReportSweep;
  readonly access: NodeAccess;
  readonly origins: Origins;
  readonly maintenance: Maintenance;
  readonly #gateway: ClientGateway;
  readonly #http: HttpApi;
  readonly #frontEnds: FrontEnds;
  readonly #admin: FastifyInstance;
  readonly #scrub: BackgroundScrub;
  #statusLogTimer: NodeJS.Timeout | undefined;
  readonly #node: NodeId;
  readonly #adminErrorCounts: Map<ErrorCode, number> = new Map();
  #replica: ReplicaLike | null = null;
  #loop: TurnLoop | null = null;
  #mesh: PeerMesh | null = null;
  /** Checks with the other voters whether a node without data may start. Null if no check was started. */
  #bootstrapCheck: BootstrapCheck | null = null;
  readonly #readiness: Readiness;
  /** True while the node has joined an existing region and is still catching up. */
  #isJoining = false;
  #links: LinkedRegions | null = null;
  #peerListener: PeerListener | null = null;
  #directory: readonly DirectoryEntry[] = [];
  #urls: Urls & FrontEndUrls = { clientUrl: '', peerUrl: '', adminUrl: '' };
  #stopped: Promise<void> | null = null;
  /** Storage events that arrived before the loop was created. */
  #storageFull = false;
  #failure: unknown = null;
  #hasUnconfiguredRegions = false;
  /** Set while this node's region is removed from its cluster. The node is not ready then, but serves reads. */
  #regionRemoval: NotReadyReason | null = null;

  constructor(parts: NodeServerParts) {
    this.#parts = parts;
    const { config, storage, log, version, certificates } = parts;
    const tls = (callers: ServerTls['callers']): ServerTls | null =>
      certificates === null ? null : { certificates, callers };
    this.#node = nodeId(config.node);
    this.access = new NodeAccess(config, log, () => this.#replica);
    const schemas = new SchemaStage(this.access.schemas, regionId(config.region));
    this.#ruleFreshness = new RuleFreshness({
      table: this.access.changeRules,
      ask: (request) =>
        new Promise((resolve) =>
          this.#requests.open({ onAnswer: (_, answer) => resolve(answer), isBackground: true }, request, null),
        ),
      hasPeers: () => this.#directory.length > 1,
      stalenessMs: () => this.#replica?.stalenessMs,
      // An ordinary election is no interruption.
      gapMs: 2_000 + config.timing.tickMs * config.timing.electionTicksMax,
      listLimitMax: () => config.limits.listLimitMax,
      nowMs: () => performance.now(),
      schedule: (delayMs, run) => void setTimeout(run, delayMs).unref(),
    });
    const rules = new RuleStage(this.access.changeRules, this.#ruleFreshness, regionId(config.region));
    const callerOf = (token: string | null): Caller => this.access.callerOf(token);
    this.#requests = new OpenRequests(
      {
        request: (handle, request) => {
          if (this.#loop === null) return this.#refuseSoon(handle, this.#readiness.notReadyReason ?? starting);
          if (this.#regionRemoval !== null && (isWrite(request.operation) || isRenewal(request.operation)))
            return this.#refuseSoon(handle, this.#regionRemoval);
          this.#purges.onRequest(handle, request);
          this.#loop.request(handle, request);
        },
        cancel: (handle) => {
          this.#purges.onCancel(handle);
          this.#loop?.cancel(handle);
        },
        watchReady: (handle) => this.#loop?.watchReady(handle),
        watchProgress: (handle) => this.#loop?.watchProgress(handle),
        msSinceOtherWriter: (partition) => this.#replica?.msSinceOtherWriter(partition) ?? Infinity,
      },
      { access: this.access, schemas, rules, partitionCount: config.partitions, limits: config.limits },
    );
    // No client is accepted or served before the loop exists, so the fallback is never visible.
    const clusterNowMs = (): number => this.#loop?.clusterNowMs() ?? 0;
    const { partitions: partitionCount, clientLimits } = config;
    const records = {
      requests: this.#requests,
      region: regionId(config.region),
      partitionCount,
      timing: config.timing,
      clusterNowMs,
      log,
    };
    this.#reportSweep = new ReportSweep({ ...records, replica: () => this.#replica });
    this.#purges = new RecordPurges({
      ...records,
      hasRecords: () => this.access.clusterVersion() >= 4,
      isLeader: () => this.status().partitions.some(({ partition, role }) => partition === 0 && role === 'leader'),
    });
    const origins = new Origins(config.allowedOrigins, {
      onForeign: (why) => log.warn(`rejected a request: ${why}`),
      consoles: () => consoleOrigins(this.#replica?.regions() ?? []),
      trustsMachine: isUnsecured(config),
    });
    this.origins = origins;
    this.#gateway = new ClientGateway({
      cluster: config.cluster,
      region: regionId(config.region),
      node: this.#node,
      partitionCount,
      limits: clientLimits,
      replicaLimits: config.limits,
      requests: this.#requests,
      origins,
      callerOf,
      clusterNowMs,
    });
    const forApis = {
      requests: this.#requests,
      access: this.access,
      origins,
      timing: config.timing,
      clusterNowMs,
      countRequest: (operation: string) => this.#gateway.countRequest(operation),
      countError: (code: ErrorCode) => this.#gateway.countError(code),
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
      seen: () => this.#replica?.seen() ?? { version: -1, partitions: [] },
      log,
    });
    this.#frontEnds = new FrontEnds(parts, {
      ...forApis,
      status: () => this.status(),
      isRegionRemoved: () => this.#regionRemoval !== null,
      stalenessMs: () => this.#replica?.stalenessMs,
      directory: () => this.#directory,
      regions: () => this.#regions(),
    });
    this.#readiness = new Readiness(this.#apis, log);
    this.maintenance = new Maintenance(parts, {
      requests: this.#requests,
      status: () => this.status(),
      directory: () => this.#directory,
      mesh: () => this.#mesh,
      isServing: () => this.#readiness.notReadyReason === null,
      isRemoved: () => this.#isRemoved,
    });
    this.#admin = makeAdminApi({
      config,
      started: () => {
        const [replica, loop, mesh, links] = [this.#replica, this.#loop, this.#mesh, this.#links];
        return replica && loop && mesh && links && { replica, loop, mesh, links };
      },
      log,
      // Process supervisors run health checks on this port, and have no client certificates.
      tls: tls('none'),
      origins,
      requests: this.#requests,
      access: this.access,
      metrics: nodeMetrics(parts, {
        requests: this.#requests,
        access: this.access,
        gateway: this.#gateway,
        http: this.#http,
        frontEnds: this.#frontEnds,
        maintenance: this.maintenance,
        adminErrorCounts: this.#adminErrorCounts,
        status: () => this.status(),
        started: () => ({ replica: this.#replica, loop: this.#loop, mesh: this.#mesh, links: this.#links }),
        recordsScrubbed: () => this.#scrub.recordsChecked,
      }),
      status: () => this.status(),
      describe: () => this.#describe(),
      members: () => this.#directory,
      regions: () => this.#regions(),
      storagePendingMs: () => Math.round(storage.pendingForMs()),
      countError: (code) => this.#adminErrorCounts.set(code, (this.#adminErrorCounts.get(code) ?? 0) + 1),
      stopping: () => this.#stopped !== null,
      notReadyReason: () => this.#notReadyReason,
      hasCaughtUp: () => this.maintenance.hasCaughtUp(),
      rollingNotReadyReason: () => this.maintenance.rollingNotReadyReason(),
    });
    addRelay({
      own: config,
      client: this.#http.app.server,
      admin: this.#admin,
      upgrade: (request, socket, head) => this.#gateway.upgrade(request, socket, head),
      admits: async (request) =>
        origins.classify(request) !== 'foreign' && this.access.admits(tokenOf(request.headers)),
      members: () => this.#directory,
      regions: () => this.#regions(),
      certificates,
    });
    this.#scrub = new BackgroundScrub({
      scrub: (options) => storage.scrub(options),
      intervalMs: config.scrubIntervalMs,
      onFailure: (cause) => this.fail(cause),
    });
  }

  /** The handler for incoming peer connections, or null if there is none yet. */
  get peerAcceptor(): PeerAcceptor | null {
    return this.#mesh ?? this.#bootstrapCheck;
  }

  /** The feature words that this node currently sends in its peer handshake. */
  get features(): readonly string[] {
    const version = `cluster-version=${releaseText(this.#replica?.clusterVersion ?? unversionedRelease)}`;
    const words = [
      ...handshakeFeatures,
      version,
      ...this.#frontEnds.handshakeFeatures,
      ...(this.#replica?.admissionTokens() ?? []),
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
    const reject = (notReadyReason: NotReadyReason): void => this.#readiness.setNotReady(notReadyReason);
    this.#bootstrapCheck = startBootstrapCheck(this.#parts, events, { lost, reject });
  }

  /** Starts the replica. With `onCaughtUp`, the node is joining: it catches up, calls `onCaughtUp`, and only then serves. */
  start(replica: ReplicaLike, onCaughtUp: (() => Promise<void>) | null = null): void {
    const { config, storage, log, certificates, makeLink } = this.#parts;
    this.#bootstrapCheck?.stop();
    this.#isJoining = onCaughtUp !== null;
    const snapshot = (): StatusSnapshot => statusSnapshotOf(this.status(), this.#replica);
    this.#statusLogTimer = logStatusChanges(snapshot(), snapshot, log);
    this.#replica = replica;
    this.#setRegionRemoved(replica.isRegionRemoved);
    const loop = new TurnLoop({
      replica,
      storage,
      readClocks,
      tickMs: config.timing.tickMs,
      send: (to, messages) => this.#mesh?.send(to, messages),
      answer: (answers, parked) => {
        this.#gateway.setSeen(replica.seen());
        this.#requests.park(parked);
        this.#requests.deliver(this.#purges.withhold(answers, parked));
        this.#gateway.endTurn();
      },
      link: (effects) => this.#links?.performEffects(effects),
      onDirectory: (entries) => this.#setDirectory(entries),
      onRegions: (entries) => {
        this.#mesh?.rejectOldPeers();
        this.#links?.setRegions(entries);
        this.#gateway.setRegions(entries);
        this.#logUnconfiguredRegions();
      },
      onOutdated: (peer) => {
        log.error({ peer }, 'the data directory lacks committed entries: leaving the region');
        if (this.#stopped === null) this.#parts.onOutdated();
      },
      onLives: (lives) => {
        this.#links?.setLives(lives);
        this.#gateway.setLife(lives.life);
        this.#setRegionRemoved(lives.isRemoved);
      },
      onFatal: (fatal) => this.#abort(fatal),
    });
    this.#loop = loop;
    this.#mesh = new PeerMesh({
      own: helloOf(this.#parts),
      certificates,
      features: () => this.features,
      contacts: contactsOf(config),
      incarnations: new Incarnations(storage),
      isMember: (node) => mayBeMember(node, replica.status(), this.#directory),
      isReplacement: (hello, theirs) => replica.acceptsReplacement(hello, theirs),
      clusterVersion: () => replica.clusterVersion,
      limits: config.peerLimits,
      events: {
        peerUp: (node, theirs) => loop.peerUp(node, theirs),
        peerDown: (node, reset) => loop.peerDown(node, reset),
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
        incarnationRejectedBy: (by) => this.#readiness.setNotReady(lostDataDirectory(config, by)),
      },
      random: cryptoRandom(),
      log,
    });
    this.#links = new LinkedRegions((events) => makeLink(config, events, log, certificates), loop.linkEvents, log);
    loop.start();
    this.#mesh.start();
    this.maintenance.start();
    this.#scrub.start();
    if (this.#storageFull) loop.setStorageFull(true);
    if (this.#failure !== null) loop.fail(this.#failure);
    this.#gateway.setSeen(replica.seen());
    if (onCaughtUp === null) void this.#serve();
    else {
      this.#readiness.setNotReady(joining(this.#node));
      this.#serveWhenCaughtUp(onCaughtUp).catch((error: unknown) => this.fail(error));
    }
  }

  status(): NodeStatus {
    return this.#replica?.status() ?? { node: this.#node, partitions: [], storageFull: this.#storageFull, peers: [] };
  }

  setStorageFull(full: boolean): void {
    this.#storageFull = full;
    this.#parts.log.warn({ full }, full ? 'the disk is full: rejecting writes' : 'the disk has free space again');
    this.#loop?.setStorageFull(full);
  }

  /** Stops the node immediately; see {@link Fatal}. */
  fail(cause: unknown): void {
    this.#failure ??= cause;
    this.#loop?.fail(cause);
  }

  /** Removes all other members from the region (`--sole-survivor`), and resolves when that is done. */
  async recoverAsSoleSurvivor(): Promise<void> {
    const isStopped = (): boolean => this.#stopped !== null;
    this.maintenance.isRecovering = true;
    await continueAsSoleSurvivor(this.#requests, {
      node: this.#node,
      members: () => this.#directory,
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

  /** Loads the access rules, and only then starts to serve clients. */
  async #serve(): Promise<void> {
    await this.access.load(this.#requests, this.#parts.storage);
    this.#ruleFreshness.start({ isRestart: this.access.hasCachedRules });
    this.#purges.start();
    this.#reportSweep.start();
    const exposed = this.#exposureWarning();
    if (exposed !== null) this.#parts.log.warn(`INSECURE: ${exposed}`);
    if (this.#stopped === null) this.#readiness.serve();
  }

  async #serveWhenCaughtUp(onCaughtUp: () => Promise<void>): Promise<void> {
    await untilCaughtUp(this.#requests);
    await onCaughtUp();
    this.#isJoining = false;
    this.#parts.log.info('the node has caught up with the region and is ready');
    await this.#serve();
  }

  #refuseSoon(handle: RequestHandle, { detail }: NotReadyReason): void {
    setImmediate(() => this.#requests.deliver([{ handle, answer: { kind: 'error', code: 'NO_LEADER', detail } }]));
  }

  async #stop(): Promise<void> {
    const { config, log } = this.#parts;
    const startedMs = performance.now();
    const leftMs = (): number => Math.max(0, config.stopMsMax - (performance.now() - startedMs));
    log.info('stopping: transferring leadership');
    this.maintenance.stop();
    const isStopped = (): boolean => this.#loop?.stopped !== false;
    const transfer = { node: this.#node, status: () => this.status(), isStopped, log };
    await transferAllLeadership(this.#requests, { ...transfer, msMax: Math.min(leadershipTransferMsMax, leftMs()) });
    await Promise.all(this.#apis.map((api) => api.stop(leftMs(), () => this.#isRemoved)));
    this.#stopBackground();
    this.#loop?.saveApplied();
    this.#mesh?.stop();
    this.#loop?.stop();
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
    clearInterval(this.#statusLogTimer);
    this.#parts.certificates?.stop();
    this.access.stop();
    this.#ruleFreshness.stop();
    this.#purges.stop();
    this.#reportSweep.stop();
    this.#peerListener?.close();
    this.#bootstrapCheck?.stop();
  }

  #closeConnections(): void {
    this.maintenance.stop();
    this.#stopBackground();
    this.#loop?.stop();
    this.#gateway.terminate();
    this.#mesh?.terminate();
    this.#links?.carrier.terminate();
    void this.#http.terminate();
    this.#frontEnds.terminate();
    void this.#admin.close();
    this.#admin.server.closeAllConnections();
  }

  get #apis(): readonly (ClientGateway | HttpApi | FrontEnds)[] {
    return [this.#gateway, this.#http, this.#frontEnds];
  }

  get #isRemoved(): boolean {
    return this.#replica?.isRemoved === true;
  }

  get #notReadyReason(): NotReadyReason | null {
    return this.#readiness.notReadyReason ?? this.#regionRemoval;
  }

  #setRegionRemoved(isRemoved: boolean): void {
    if (isRemoved === (this.#regionRemoval !== null)) return;
    const { config, log } = this.#parts;
    this.#regionRemoval = isRemoved ? regionRemoved(config.region) : null;
    this.#gateway.setRegionRemoval(this.#regionRemoval);
    if (this.#regionRemoval === null) log.info('the region was added to its cluster again, and accepts writes');
    else log.warn({ code: 'REGION_REMOVED' }, `not ready: ${this.#regionRemoval.detail}`);
  }

  #setDirectory(entries: readonly DirectoryEntry[]): void {
    this.#directory = entries;
    if (this.#stopped === null) this.#readiness.setRemovalReason(this.#isRemoved ? removed(this.#node) : null);
    this.#mesh?.setDirectory(entries);
    this.maintenance.announce();
    this.#gateway.setDirectory(entries, this.status());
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

  #describe(): object {
    const { config, version, storage, openFiles, memoryLimitBytes } = this.#parts;
    const { replica, incarnation } = storage.identity;
    const upgrade = this.#replica?.upgradeStatus() ?? null;
    const started = { replica: this.#replica, links: this.#links, mesh: this.#mesh };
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
      configuredRegions: configuredRegions(config),
      notReady: this.#notReadyReason?.detail ?? null,
      clients: this.#gateway.connectionCount,
      connectedPeers: this.#mesh?.connected() ?? [],
      cut: this.#mesh?.cutNodes() ?? [],
      link: config.link,
      links: this.#links?.describe() ?? [],
      linkError: this.#links?.carrier.error() ?? null,
      cutRegions: this.#links?.cutRegions() ?? [],
      faultInjection: config.unsafeFaultInjection,
    };
  }

  #regions(): ReturnType<ReplicaLike['regions']> {
    return this.#replica?.regions() ?? [];
  }
}
