import { assertPresent, randomChance, randomInt, type SeededRandom } from '@skerry/base';
import type { Client, ConnectOptions, Lease } from '@skerry/client';
import {
  bindConfig,
  ConfigError,
  followPrefix,
  type FollowPrefixOptions,
  type InstanceStatus,
  type PrefixFollower,
  type PrefixVersion,
  type RolloutOptions,
  type StandardSchema,
} from '@skerry/config';
import { isInstanceReport, parseRecordKey, type InstanceReport } from '@skerry/delivery-records';
import { proxyOf } from '@skerry/testing/internal';
import type { RoamingProcess } from '../voters/roaming-process.ts';
import type { World } from '../world.ts';
import { foreverMs, type Fleet } from './fleet.ts';
import { textOf, valuesText, type Values } from './values.ts';

/** Failovers and returns are several seconds faster than by default, so that a short run has both. */
export const quickFailover = { regionGoneMs: 150, returnAfterMs: 600, returnProbeEveryMs: 300, idleMs: 500 } as const;

export interface InstanceShape {
  readonly name: string;
  readonly home: World;
  /** The prefix that the instance follows and registers under. */
  readonly prefix: string;
  /** The directories that it merges, the lowest first. Without any, it reads the whole prefix. */
  readonly layers: readonly string[];
  /** If true, the instance uses `bindConfig`, without a cache. Otherwise it uses `followPrefix`, as the agent does. */
  readonly isBinding: boolean;
  /** With a timing, the client also knows the nodes of all regions. A boolean is the client's option of this name. */
  readonly failover: boolean | NonNullable<ConnectOptions['timing']>;
  readonly checks: Pick<RolloutOptions, 'healthIntervalMs' | 'healthMisses'>;
  /** The options of an agent whose switches restart its application. */
  readonly restarts?: Pick<
    FollowPrefixOptions,
    'startTimeoutMs' | 'maxUnavailable' | 'minHealthyMs' | 'patienceMs' | 'command' | 'restarts'
  >;
  /** If true, the agent's steps take time, so that a crash can happen between any two of their effects. */
  readonly hasSlowSteps?: boolean;
}

/** The state that a restarted agent finds. */
export interface InstanceDisk {
  saved: Pick<PrefixVersion, 'values' | 'memory'> | null;
}

export interface Version {
  readonly values: Values;
  /** The rollout of a candidate, or null for stored values. A binding does not reveal it. */
  readonly rollout: string | null | undefined;
}

/** A workload's part of an instance: the application's behavior, and the events that its checker needs. */
export interface InstanceHooks {
  /** Switches the application to the version. {@link Instance.values} still has the previous values. */
  activate?(version: Version): void | Promise<void>;
  /** The check before a switch, or the schema of a binding. */
  accepts?(values: Values): boolean;
  isHealthy?(): boolean;
  onSaved?(values: Values): void;
  onMove?(region: string): void;
  onProblem?(kind: string, message: string): void;
  /** Called when the instance has been granted the lease for a registration. */
  onLease?(): void;
  /** These three are called before the instance sends the record. */
  onReport?(report: InstanceReport): void;
  onStopNotice?(process: string): void;
  onFailure?(rollout: string): void;
  /** Called when the instance receives the abort of a rollout, or a failure on it. */
  onCondemned?(rollout: string): void;
}

interface InstanceParts {
  readonly random: SeededRandom;
  readonly hooks?: InstanceHooks;
  readonly disk?: InstanceDisk | undefined;
}

/** One process of an instance, from its start to its crash or stop. It runs the real code of a binding or an agent. */
export class Instance {
  readonly shape: InstanceShape;
  readonly disk: InstanceDisk;
  readonly process: RoamingProcess;
  state: 'running' | 'stopping' | 'ended' = 'running';
  /** The values of the last switch, or null before the first. */
  values: Values | null = null;
  /** Null until the instance has connected. */
  db: Client | null = null;
  /** The leases of its registrations, oldest first. */
  readonly leases: Lease[] = [];
  readonly #fleet: Fleet;
  readonly #hooks: InstanceHooks;
  readonly #random: SeededRandom;
  #follower: PrefixFollower | null = null;
  #binding: { close(): Promise<void> } | null = null;
  #unreachable: readonly World[] = [];
  /** The last lease under which the region has stored a report that names the instance's layers. */
  #reportedLease: Lease | null = null;

  constructor(fleet: Fleet, shape: InstanceShape, { random, hooks = {}, disk = { saved: null } }: InstanceParts) {
    this.shape = shape;
    this.disk = disk;
    this.process = fleet.newProcess(shape.home, random);
    this.#fleet = fleet;
    this.#hooks = hooks;
    this.#random = random;
  }

  /** The region that the instance is connected to, or null. */
  get region(): string | null {
    return this.db?.connection?.region ?? null;
  }

  /** True if the instance is cut off from all regions. */
  get isIsolated(): boolean {
    return this.#unreachable.length === this.#fleet.system.worlds.length;
  }

  /** The key of the report while the instance is running and certain to be registered, and otherwise undefined. */
  get reportKey(): string | undefined {
    const lease = this.#reportedLease;
    return this.state === 'running' && lease === this.leases.at(-1) && lease.held ? lease.key : undefined;
  }

  /** The follower of an agent that has started. */
  get follower(): PrefixFollower {
    return assertPresent(this.#follower, 'the instance is an agent');
  }

  /** Resolves immediately for an agent, and for a binding when it has its first values. */
  async start(): Promise<void> {
    this.trace(`starts in ${this.shape.home.region}`);
    if (this.shape.isBinding) await this.#bind();
    else this.#follow();
  }

  crash(): void {
    this.trace('crashes');
    this.#end();
  }

  /** Stops the instance cleanly, as on SIGTERM. */
  async stop(): Promise<void> {
    this.trace('stops');
    this.state = 'stopping';
    await (this.#follower ?? this.#binding)?.close();
    await this.db?.close({ force: true });
    this.#end();
  }

  /** Cuts the instance off from exactly these regions. */
  setUnreachable(worlds: readonly World[]): void {
    this.#unreachable = worlds;
    for (const world of this.#fleet.system.worlds) this.process[worlds.includes(world) ? 'cut' : 'heal'](world);
  }

  trace(text: string): void {
    this.#fleet.system.trace.line(`${this.shape.name} ${text}`);
  }

  #end(): void {
    this.state = 'ended';
    this.process.pause(foreverMs);
  }

  get #rolloutOptions(): RolloutOptions {
    const { prefix, name, checks } = this.shape;
    const health = (): boolean => this.#hooks.isHealthy?.() ?? true;
    return { ...checks, prefix, instance: name, runtime: this.process.runtime, health };
  }

  #follow(): void {
    const { layers, restarts, hasSlowSteps = false } = this.shape;
    const work = (): Promise<void> | undefined =>
      hasSlowSteps && randomChance(this.#random, 0.3) ? this.process.sleep(randomInt(this.#random, 1, 20)) : undefined;
    this.#follower = followPrefix(() => this.#connect(), {
      ...this.#rolloutOptions,
      ...restarts,
      layers,
      initial: this.disk.saved?.values,
      memory: this.disk.saved?.memory,
      check: async (version) => {
        await work();
        if (this.#hooks.accepts?.(textsOf(version)) === false) throw new Error('invalid');
      },
      activate: async (version) => {
        // With a budget, a version becomes the last good one only once it has started.
        if (version.rollout === null && restarts?.maxUnavailable === undefined) this.#save(version);
        await work();
        await this.#activate({ values: textsOf(version), rollout: version.rollout });
        await work();
      },
      keep: async (version) => {
        await work();
        this.#save(version);
      },
      onStatus: (status) => this.#noteStatus(status),
      onProblem: (problem) => this.#noteProblem(problem),
    });
  }

  async #bind(): Promise<void> {
    const { prefix, layers } = this.shape;
    const validate = (input: unknown): { value: Values } | { issues: { message: string }[] } => {
      const value = new Map(Object.entries(input as Record<string, string>));
      return this.#hooks.accepts?.(value) === false ? { issues: [{ message: 'invalid' }] } : { value };
    };
    const schema: StandardSchema<Values> = { '~standard': { version: 1, vendor: 'simulator', validate } };
    for (;;) {
      try {
        const config = await bindConfig(() => this.#connect(), {
          prefix: layers.length > 0 ? layers.map((layer) => `${prefix}${layer}/`) : prefix,
          schema,
          format: 'text',
          rollout: this.#rolloutOptions,
          startTimeoutMs: foreverMs,
          onProblem: (problem) => this.#noteProblem(problem),
        });
        this.#binding = config;
        config.onChange((values) => void this.#activate({ values, rollout: undefined }));
        return await this.#activate({ values: config.value, rollout: undefined });
      } catch (error) {
        // An application whose first values are invalid exits, and is started again.
        if (!(error instanceof ConfigError) || this.#hooks.accepts === undefined) throw error;
        await this.process.sleep(500);
      }
    }
  }

  #activate(version: Version): void | Promise<void> {
    if (this.state === 'ended') return;
    this.trace(`switches to ${valuesText(version.values)} (connected to ${this.region ?? 'no region'})`);
    const activated = this.#hooks.activate?.(version);
    this.values = version.values;
    return activated;
  }

  #save(version: PrefixVersion): void {
    if (this.state === 'ended') return;
    this.trace(`saves ${valuesText(textsOf(version))}`);
    this.#hooks.onSaved?.(textsOf(version));
    this.disk.saved = version;
  }

  #noteStatus({ state, rollout, waiting, hasSlot, starting, withoutSlot }: InstanceStatus): void {
    this.trace(`is ${JSON.stringify({ state, rollout, waiting, hasSlot, starting, withoutSlot })}`);
    if (withoutSlot === true) this.#fleet.system.sometimes.saw('restart without a slot');
  }

  #noteProblem({ kind, message }: { readonly kind: string; readonly message: string }): void {
    if (this.state === 'ended') return;
    this.trace(`has a problem (${kind}): ${message}`);
    this.#hooks.onProblem?.(kind, message);
  }

  async #connect(): Promise<Client> {
    const { home, failover } = this.shape;
    const onMove = (region: string): void => {
      this.trace(`moves to ${region}`);
      this.#hooks.onMove?.(region);
    };
    const endpoints = this.#fleet.system.machines.map(({ name }) => `ws://${name}/client`);
    this.db = await this.process.connectPlainly(
      typeof failover === 'boolean' ? { failover } : { endpoints, region: home.region, timing: failover, onMove },
    );
    return this.#tap(this.db);
  }

  #tap(db: Client): Client {
    const hooks = this.#hooks;
    return proxyOf(db, {
      inRegion: (region: string) => this.#tap(db.inRegion(region) as Client),
      set: async (key, value, options) => {
        const report = this.#sends(key, textOf(value));
        const response = await db.set(key, value, options);
        const lease = this.leases.at(-1);
        if (key === lease?.key && response.valid && report !== null && report.reads.length > 0)
          this.#reportedLease = lease;
        return response;
      },
      lease: async (ttlMs, options) => {
        const lease = await db.lease(ttlMs, options);
        if (!isInstanceReport(lease.key)) return lease;
        this.leases.push(lease);
        hooks.onLease?.();
        return lease;
      },
      async *watch(key, options) {
        for await (const batch of db.watch(key, options)) {
          for (const event of batch.events) {
            const [kind, id = '', name] = parseRecordKey(event.key)?.name.split('/') ?? [];
            if (event.value !== null && (kind === 'failure' || (kind === 'events' && name === 'abort')))
              hooks.onCondemned?.(id);
          }
          yield batch;
        }
      },
    });
  }

  /** Passes a record that the instance sends to its hook. Returns it if it is a report. */
  #sends(key: string, text: string): InstanceReport | null {
    const [kind, id = ''] = parseRecordKey(key)?.name.split('/') ?? [];
    this.trace(`sends ${kind} ${text}`);
    if (kind === 'stopped') this.#hooks.onStopNotice?.(id);
    if (kind === 'failure') this.#hooks.onFailure?.(id);
    if (kind !== 'instance') return null;
    const report = JSON.parse(text) as InstanceReport;
    this.#hooks.onReport?.(report);
    return report;
  }
}

function textsOf({ values }: PrefixVersion): Values {
  return new Map([...values].map(([name, value]) => [name, textOf(value)]));
}
