import type { SeededRandom } from '@skerry/base';
import type { Fleet } from '../fleet/fleet.ts';
import { Instance, type Version } from '../fleet/instance.ts';
import type { Values } from '../fleet/values.ts';
import type { World } from '../world.ts';
import { appFile } from './history.ts';

export interface ServiceShape {
  readonly name: string;
  readonly world: World;
  readonly prefix: string;
  /** The directory of the prefix that the instance reads. */
  readonly layer: 'web' | 'worker';
}

/** A service that can be stopped, killed and started again. It records what its instances really run. */
export class Service {
  readonly shape: ServiceShape;
  /** By their paths below the prefix. */
  values: Values = new Map();
  /** The rollouts whose candidates the instance has run. */
  readonly candidates: Set<string> = new Set();
  readonly #fleet: Fleet;
  readonly #random: SeededRandom;
  #instance: Instance | null = null;

  constructor(fleet: Fleet, shape: ServiceShape, random: SeededRandom) {
    this.#fleet = fleet;
    this.shape = shape;
    this.#random = random;
  }

  /** The key of the report while the instance is running and certain to be registered, and otherwise undefined. */
  get reportKey(): string | undefined {
    return this.#instance?.reportKey;
  }

  /** Does nothing if the instance is running. */
  async start(): Promise<void> {
    if (this.#instance?.state === 'running') return;
    const { name, world, prefix, layer } = this.shape;
    const checks = { healthIntervalMs: 100, healthMisses: 2 };
    const shape = { name, home: world, prefix, layers: [layer], isBinding: false, failover: true, checks };
    let isHealthy = true;
    const activate = ({ values, rollout = null }: Version): void => {
      this.values = new Map([...values].map(([path, value]) => [`${layer}/${path}`, value]));
      if (rollout !== null) this.candidates.add(rollout);
      // A bad value that an accepted risk has stored must not keep the later rollouts from finding a healthy instance.
      isHealthy = rollout === null || this.values.get(appFile)?.startsWith('bad.') !== true;
    };
    const hooks = { activate, isHealthy: () => isHealthy };
    this.#instance = new Instance(this.#fleet, shape, { random: this.#random.fork(), hooks });
    await this.#instance.start();
  }

  async stop(): Promise<void> {
    if (this.#instance?.state === 'running') await this.#instance.stop();
  }

  kill(): void {
    if (this.#instance?.state === 'running') this.#instance.crash();
  }
}
