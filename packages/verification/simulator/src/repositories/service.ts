import type { SeededRandom } from '@skerry/base';
import type { Lease, LeaseOptions, SetOptions } from '@skerry/client';
import { followPrefix, type PrefixFollower } from '@skerry/config';
import { isInstanceReport, type InstanceReport } from '@skerry/delivery-records';
import { foreverMs, tapped, type Caller, type Fleet } from '../rollouts/fleet.ts';
import { textOf, valuesText, type Values } from '../rollouts/values.ts';
import type { World } from '../world.ts';
import { appFile } from './history.ts';

export interface ServiceShape {
  readonly name: string;
  readonly world: World;
  readonly prefix: string;
  /** The directory of the prefix that the instance reads. */
  readonly layer: 'web' | 'worker';
}

/** One life of an instance's process. */
interface Process {
  readonly caller: Caller;
  follower?: PrefixFollower;
  lease?: Lease;
  /** The key of its report, once the region has stored one that names its layer. */
  reportKey?: string | undefined;
}

/** An instance that can be stopped, killed and started again. It records what it really runs, and when it is registered. */
export class Service {
  readonly shape: ServiceShape;
  /** By their paths below the prefix. */
  values: Values = new Map();
  /** The rollouts whose candidates the instance has run. */
  readonly candidates: Set<string> = new Set();
  readonly #fleet: Fleet;
  readonly #random: SeededRandom;
  #process: Process | null = null;
  #isStarting = false;

  constructor(fleet: Fleet, shape: ServiceShape, random: SeededRandom) {
    this.#fleet = fleet;
    this.shape = shape;
    this.#random = random;
  }

  /** The key of the report while the instance is running and certain to be registered, and otherwise undefined. */
  get reportKey(): string | undefined {
    return this.#process?.lease?.held === true ? this.#process.reportKey : undefined;
  }

  /** Does nothing if the instance is running. */
  async start(): Promise<void> {
    if (this.#process !== null || this.#isStarting) return;
    const { name, world, prefix, layer } = this.shape;
    this.#isStarting = true;
    const process: Process = { caller: await this.#fleet.connect(world, this.#random.fork()) };
    this.#isStarting = false;
    this.#process = process;
    let isHealthy = true;
    process.follower = followPrefix(this.#tap(process), {
      prefix,
      instance: name,
      layers: [layer],
      health: () => isHealthy,
      healthIntervalMs: 100,
      healthMisses: 2,
      activate: ({ values, rollout }) => {
        this.values = new Map([...values].map(([path, value]) => [`${layer}/${path}`, textOf(value)]));
        this.#trace(`runs ${valuesText(this.values)} of ${rollout ?? 'the store'}`);
        if (rollout !== null) this.candidates.add(rollout);
        // A bad value that an accepted risk has stored must not keep the later rollouts from finding a healthy instance.
        isHealthy = rollout === null || this.values.get(appFile)?.startsWith('bad.') !== true;
      },
    });
  }

  /** Stops the instance cleanly, as on SIGTERM. */
  async stop(): Promise<void> {
    const process = this.#end('stops');
    await process?.follower?.close();
    await process?.caller.db.close();
  }

  kill(): void {
    this.#end('is killed')?.caller.process.stall(foreverMs);
  }

  #end(how: string): Process | null {
    const process = this.#process;
    this.#process = null;
    if (process !== null) this.#trace(how);
    return process;
  }

  #tap(process: Process): Caller['db'] {
    const { db } = process.caller;
    return tapped(db, {
      lease: async (ttlMs: number, options: LeaseOptions) => {
        const lease = await db.lease(ttlMs, options);
        if (isInstanceReport(lease.key)) Object.assign(process, { lease, reportKey: undefined });
        return lease;
      },
      set: async (key: string, value: string, options: SetOptions) => {
        const response = await db.set(key, value, options);
        if (key === process.lease?.key && response.valid && (JSON.parse(value) as InstanceReport).reads.length > 0) {
          if (process.reportKey !== key) this.#trace(`is registered in ${this.shape.world.region}`);
          process.reportKey = key;
        }
        return response;
      },
    });
  }

  #trace(text: string): void {
    this.#fleet.system.trace.line(`instance ${this.shape.name} ${text}`);
  }
}
