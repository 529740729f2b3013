import { nodeId, regionId } from '@skerry/base';
import { isRenewal, isWrite } from '@skerry/protocol';
import {
  type DirectoryEntry,
  type NodeLimits,
  type NodeTiming,
  type RequestHandle,
  hasRule,
  previousRelease,
  releaseText,
  type Release,
} from '@skerry/replica';
import { ClientGateway } from './clients/gateway.ts';
import type { ClientLimits } from './clients/limits.ts';
import { RuleFreshness } from './delivery/checks/change-rules/freshness.ts';
import { RuleStage } from './delivery/checks/change-rules/rule-stage.ts';
import { SchemaStage } from './delivery/checks/schemas/schema-stage.ts';
import { DepartureTracker, type DepartureRole } from './delivery/presence/departure-tracker.ts';
import { RecordPurges } from './delivery/purge/record-purges.ts';
import { RuleLogWriter } from './delivery/rule-log/rule-log-writer.ts';
import { ReportSweep } from './delivery/purge/report-sweep.ts';
import { untilCaughtUp } from './lifecycle/catch-up.ts';
import {
  awaitsCopies,
  joining,
  regionRemoved,
  removed,
  standsAside,
  starting,
  type NotReadyReason,
} from './lifecycle/not-ready-reason.ts';
import { Readiness } from './lifecycle/readiness.ts';
import { TurnLoop, type TurnLoopOptions } from './loop/loop.ts';
import type { NodeCoreLike } from './loop/core-like.ts';
import { NodeAccess, type AccessParts, type AccessSettings } from './policies/node-access.ts';
import type { CacheStorage } from './policies/rules-cache.ts';
import type { RequestTarget } from './requests/request-target.ts';
import { notSynchronizedError } from './requests/unsynchronized.ts';
import { OpenRequests, timersOf } from './requests/requests.ts';
import type { RoleRecord } from './callers/records.ts';
import { bypassWarnings } from './callers/warnings.ts';

/** The server's settings of the same names. A reload changes the objects of limits in place. */
export interface NodeSettings extends AccessSettings {
  readonly region: string;
  readonly node: string;
  readonly partitions: number;
  readonly timing: NodeTiming;
  readonly limits: NodeLimits;
  readonly clientLimits: ClientLimits;
}

export interface NodeParts extends AccessParts {
  readonly storage: CacheStorage;
}

/** The network to peers and to other regions, and the events that it needs. Its input goes to the {@link TurnLoop}. */
export type NodeNetwork = Omit<TurnLoopOptions, 'core' | 'storage' | 'runtime' | 'tickMs' | 'answer'>;

/**
 * One node: its core, the request pipeline in front of it, and the connections of its clients. Servers, tests and
 * the simulator all run this class, and differ only in the arguments that they give it.
 *
 * A node starts in three steps: {@link attach} a core, start the returned loop once the network exists, and
 * {@link serve}. Until then, it rejects clients.
 */
export class SkerryNode {
  readonly access: NodeAccess;
  readonly requests: OpenRequests;
  readonly gateway: ClientGateway;
  readonly readiness: Readiness;
  readonly #settings: NodeSettings;
  readonly #parts: NodeParts;
  readonly #ruleFreshness: RuleFreshness;
  readonly #purges: RecordPurges;
  readonly #ruleLog: RuleLogWriter;
  readonly #reportSweep: ReportSweep;
  readonly #departures: DepartureTracker;
  #core: NodeCoreLike | null = null;
  #loop: TurnLoop | null = null;
  #directory: readonly DirectoryEntry[] = [];
  #hasLoggedMigration = false;
  #life = 0;
  /** Set while this node's region is removed from its cluster. The node is not ready then, but serves reads. */
  #regionRemoval: NotReadyReason | null = null;

  /** No client is accepted or served before the loop exists, so the fallback is never visible. */
  readonly clusterNowMs = (): number => this.#loop?.clusterNowMs() ?? 0;

  constructor(settings: NodeSettings, parts: NodeParts) {
    this.#settings = settings;
    this.#parts = parts;
    const { runtime, log } = parts;
    const { partitions: partitionCount, timing, limits } = settings;
    const common = { runtime, region: regionId(settings.region), partitionCount, clusterNowMs: this.clusterNowMs };
    const access = (this.access = new NodeAccess(settings, parts, () => this.#core?.status ?? null));
    this.#ruleFreshness = this.#newRuleFreshness();
    const requests = (this.requests = new OpenRequests(this.#requestTarget(), {
      ...timersOf(runtime),
      access,
      schemas: new SchemaStage(access.schemas, common),
      rules: new RuleStage(access.changeRules, this.#ruleFreshness, {
        ...common,
        listLimitMax: () => limits.listLimitMax,
      }),
      partitionCount,
      limits,
    }));
    const records = { ...common, requests, timing, log };
    this.#reportSweep = new ReportSweep({ ...records, status: () => this.#core?.status ?? null });
    this.#departures = new DepartureTracker({
      ...records,
      role: () => this.#departureRole(),
      stampMs: () => this.#core?.status.clockStatus().stampMs ?? 0,
    });
    this.#ruleLog = new RuleLogWriter(records);
    this.#purges = new RecordPurges({
      ...records,
      isLeader: () =>
        this.#core?.status.node().partitions.some(({ partition, role }) => partition === 0 && role === 'leader') ===
        true,
    });
    this.gateway = new ClientGateway({
      ...common,
      cluster: settings.cluster,
      node: nodeId(settings.node),
      limits: settings.clientLimits,
      nodeLimits: limits,
      requests,
      callerOf: (token) => access.callerOf(token),
    });
    this.readiness = new Readiness([this.gateway], log);
  }

  /** The core, for figures that depend on the time. */
  observeCore(): NodeCoreLike | null {
    if (this.#loop !== null) this.#core?.observeAt(this.#loop.now);
    return this.#core;
  }

  /** Null until {@link attach}. */
  get core(): NodeCoreLike | null {
    return this.#core;
  }

  /** Null until {@link attach}. */
  get loop(): TurnLoop | null {
    return this.#loop;
  }

  /** The members of the region. */
  get directory(): readonly DirectoryEntry[] {
    return this.#directory;
  }

  /** The life of the region, or 0 while it has none. */
  get life(): number {
    return this.#life;
  }

  get isRegionRemoved(): boolean {
    return this.#regionRemoval !== null;
  }

  /** Why the node is not ready, or null if it is. */
  get notReadyReason(): NotReadyReason | null {
    const awaited = this.#core?.status.restoreAwaits ?? [];
    if (awaited.length > 0 && this.#exclusion() === null) return awaitsCopies(awaited);
    return this.readiness.notReadyReason ?? this.#regionRemoval;
  }

  /** Returns the loop that drives the core, which the caller starts and stops. */
  attach(core: NodeCoreLike, network: NodeNetwork): TurnLoop {
    const { gateway, requests } = this;
    const { runtime, storage } = this.#parts;
    this.#core = core;
    this.#setRegionRemoved(core.status.isRegionRemoved);
    if (core.status.historyConflict !== null)
      this.readiness.setNotReady(standsAside(this.#settings.node, core.status.historyConflict));
    gateway.setSeen(core.status.seen());
    gateway.setSynchronized(core.status.isSynchronized);
    this.#loop = new TurnLoop({
      ...network,
      core,
      storage,
      runtime,
      tickMs: this.#settings.timing.tickMs,
      onFlushed: (effects) => {
        this.#ruleFreshness.onTurn();
        gateway.setSynchronized(core.status.isSynchronized);
        this.#logMigration();
        network.onFlushed?.(effects);
      },
      answer: (answers, parked) => {
        gateway.setSeen(core.status.seen());
        requests.park(parked);
        this.#ruleLog.onAnswers(answers);
        requests.deliver(this.#purges.withhold(answers, parked));
        gateway.endTurn();
      },
      onDirectory: (entries) => {
        this.#directory = entries;
        this.readiness.setRemovalReason(this.#exclusion());
        network.onDirectory(entries);
        gateway.setDirectory(entries, core.status.node());
      },
      onRegions: (entries) => {
        network.onRegions(entries);
        gateway.setRegions(entries);
      },
      onLives: (lives) => {
        network.onLives(lives);
        this.#life = lives.life;
        gateway.setLife(lives.life);
        this.#setRegionRemoved(lives.isRemoved);
      },
    });
    return this.#loop;
  }

  /** Resolves when a node that joins an existing region has all of its data, and so may {@link serve}. */
  catchUp(): Promise<void> {
    this.readiness.setNotReady(joining(this.#settings.node));
    return untilCaughtUp(this.requests, this.#parts.runtime);
  }

  /** Loads the access rules, and only then starts to serve clients. */
  async serve(): Promise<void> {
    await this.access.load(this.requests, this.#parts.storage, (change) => this.#ruleLog.onChange(change));
    this.#logMigration();
    // The rules are all that a backup of a node that stands aside needs.
    if ((this.#core?.status.historyConflict ?? null) !== null) return;
    this.#ruleFreshness.start({ isRestart: this.access.hasCachedRules });
    this.#purges.start();
    this.#reportSweep.start();
    this.readiness.serve();
  }

  /** Starts to record vanished instances. Like the metrics, that is monitoring on which no guarantee depends, so only servers call it. */
  trackDepartures(): void {
    this.#departures.start();
  }

  /** Ends the work that the node does by itself. */
  stopBackground(): void {
    this.readiness.stop();
    this.access.stop();
    this.#ruleFreshness.stop();
    this.#purges.stop();
    this.#ruleLog.stop();
    this.#reportSweep.stop();
    this.#departures.stop();
  }

  /** Logs the migration of older data, once it is committed and the roles are known. */
  #logMigration(): void {
    const from = this.#core?.status.migratedFrom ?? null;
    if (from === null || this.#hasLoggedMigration || !this.access.hasLoadedRules) return;
    this.#hasLoggedMigration = true;
    // The feed of rules receives the changes of this turn only at its end.
    this.#parts.runtime.nextTurn(() => this.access.warn(migrationWarnings(from, this.access.roles())));
  }

  #departureRole(): DepartureRole {
    if (this.access.isMigrating() || this.isRegionRemoved) return 'none';
    const role = this.#core?.status.node().partitions.find(({ partition }) => partition === 0)?.role ?? 'elsewhere';
    return role === 'leader' ? 'writer' : role === 'elsewhere' || this.#exclusion() !== null ? 'none' : 'standby';
  }

  /** Why the node takes no part in its region, or null if it does. */
  #exclusion(): NotReadyReason | null {
    const { node } = this.#settings;
    const conflict = this.#core?.status.historyConflict ?? null;
    if (conflict !== null) return standsAside(node, conflict);
    return this.#core?.status.isRemoved === true ? removed(node) : null;
  }

  #newRuleFreshness(): RuleFreshness {
    const { timing, limits } = this.#settings;
    const { runtime } = this.#parts;
    return new RuleFreshness({
      table: this.access.changeRules,
      ask: (request) =>
        new Promise((resolve) =>
          this.requests.open({ onAnswer: (_, answer) => resolve(answer), isBackground: true }, request, null),
        ),
      hasPeers: () => this.#directory.length > 1,
      stalenessMs: () => this.#core?.status.stalenessMs,
      // An ordinary election is no interruption.
      gapMs: 2_000 + timing.tickMs * timing.electionTicksMax,
      listLimitMax: () => limits.listLimitMax,
      nowMs: runtime.nowMs,
      schedule: runtime.setTimer,
    });
  }

  #requestTarget(): RequestTarget {
    return {
      request: (handle, request) => {
        if (this.#loop === null) return this.#refuseSoon(handle, this.readiness.notReadyReason ?? starting);
        if (this.#regionRemoval !== null && (isWrite(request.operation) || isRenewal(request.operation)))
          return this.#refuseSoon(handle, this.#regionRemoval);
        this.#purges.onRequest(handle, request);
        this.#ruleLog.onRequest(handle, request);
        this.#loop.request(handle, request);
      },
      cancel: (handle) => {
        this.#purges.onCancel(handle);
        this.#ruleLog.onCancel(handle);
        this.#loop?.cancel(handle);
      },
      watchReady: (handle) => this.#loop?.watchReady(handle),
      watchProgress: (handle) => this.#loop?.watchProgress(handle),
      unsynchronizedError: () =>
        this.#core?.status.isSynchronized === false ? notSynchronizedError(this.#settings.region) : null,
      localLeaseKeys: (request) => this.#core?.localLeaseKeys(request) ?? null,
      msSinceOtherWriter: (partition) => this.#core?.status.msSinceOtherWriter(partition) ?? Infinity,
    };
  }

  #refuseSoon(handle: RequestHandle, { detail }: NotReadyReason): void {
    this.#parts.runtime.nextTurn(() =>
      this.requests.deliver([{ handle, answer: { kind: 'error', code: 'NO_LEADER', detail } }]),
    );
  }

  #setRegionRemoved(isRemoved: boolean): void {
    if (isRemoved === this.isRegionRemoved) return;
    const { log } = this.#parts;
    this.#regionRemoval = isRemoved ? regionRemoved(this.#settings.region) : null;
    this.gateway.setRegionRemoval(this.#regionRemoval);
    if (this.#regionRemoval === null) log.info('the region was added to its cluster again, and accepts writes');
    else log.warn({ code: 'REGION_REMOVED' }, `not ready: ${this.#regionRemoval.detail}`);
  }
}

/** The lines that a node logs once it has migrated data from the cluster version `from`. */
function migrationWarnings(from: Release, roles: readonly ({ readonly name: string } & RoleRecord)[]): string[] {
  return [
    `the data was migrated from cluster version ${releaseText(from)} to ${releaseText(previousRelease)}; this cannot be undone`,
    ...(hasRule({ release: from }, 'bypassNeedsNoWrite') ? [] : bypassWarnings(roles)),
  ];
}
