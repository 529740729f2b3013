import type { Client, ConnectOptions } from '@skerry/client';
import { startVirtualCluster, type VirtualCluster } from '@skerry/testing/internal';
import { onTestFinished, vi } from 'vitest';
import { systemRuntime } from '../timing.ts';
import { createToken, type Rules } from './access.ts';
import { ClientSpy } from './client-spy.ts';

export type Write = readonly [key: string, value: string | null];

export interface SceneOptions extends Pick<ConnectOptions, 'failover'> {
  /** Adds the region `south`. */
  readonly hasSouth?: boolean;
  /** Enables access control, and limits the application to these rules. */
  readonly rules?: Rules;
}

export interface SceneParts {
  readonly cluster: VirtualCluster;
  readonly operator: Client;
  readonly db: Client;
}

/** Starts a cluster that runs until the test ends. Both clients have the home region `north`. */
export async function startParts({ hasSouth = false, rules, ...options }: SceneOptions = {}): Promise<SceneParts> {
  const bootstrapToken = rules && 'the-bootstrap-token-of-the-operator';
  const cluster = await startVirtualCluster({
    regions: { north: 1, ...(hasSouth && { south: 1 }) },
    // The tests let minutes pass, and the ticks of an idle node would take most of their CPU time.
    timing: { tickMs: hasSouth ? 250 : 1_000, heartbeatTicks: 1, electionTicksMin: 4, electionTicksMax: 8 },
    history: false,
    bootstrapToken,
  });
  onTestFinished(() => cluster.close());
  const accessToken = rules && (await createToken(cluster, rules));
  const operator = await cluster.connect('north', { accessToken: bootstrapToken });
  return { cluster, operator, db: await cluster.connect('north', { ...options, accessToken }) };
}

/** A cluster, an operator who changes its keys, and the client of an application. */
export class Scene {
  readonly cluster: VirtualCluster;
  readonly operator: Client;
  /** The application's client, which {@link spy} observes. */
  readonly client: Client;
  readonly spy: ClientSpy;
  readonly #db: Client;

  static async start(options?: SceneOptions): Promise<Scene> {
    return new Scene(await startParts(options));
  }

  constructor({ cluster, operator, db }: SceneParts) {
    this.cluster = cluster;
    this.operator = operator;
    this.spy = new ClientSpy(db);
    this.client = this.spy.client;
    this.#db = db;
  }

  /** Makes bindings without the option `rollout`, which use the system's timers, follow the cluster's time. */
  replaceSystemTimers(): void {
    const { nowMs, setTimer } = this.client.runtime;
    const spies = [
      vi.spyOn(systemRuntime, 'nowMs').mockImplementation(nowMs),
      vi.spyOn(systemRuntime, 'setTimer').mockImplementation(setTimer),
    ];
    onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
  }

  /** Writes a key, or deletes it if the value is null. */
  async set(key: string, value: string | null): Promise<void> {
    await (value === null ? this.operator.delete(key) : this.operator.set(key, value));
  }

  /** The application handles each write before the next one arrives. */
  async deliver(...writes: readonly Write[]): Promise<void> {
    for (const [key, value] of writes) {
      await this.set(key, value);
      await this.cluster.advance(1);
    }
  }

  /** Disconnects the application until the returned function is called. */
  disconnect(): () => void {
    return this.cluster.disconnect(this.#db);
  }

  /** Stops `north`, and waits until the clients use `south`, where their watches begin with a new state. */
  async failOver(): Promise<void> {
    this.cluster.stop('north');
    // A cut that has kept writes from `south` would also keep the clients from it.
    this.cluster.heal();
    await this.untilServedBy('south');
  }

  /** The application misses the events of these writes, and sees only the resulting state in `south`. */
  async failOverAfter(...missed: readonly Write[]): Promise<void> {
    const reconnect = this.disconnect();
    await this.deliver(...missed);
    await this.cluster.converged();
    this.cluster.stop('north');
    reconnect();
    await this.untilServedBy('south');
  }

  async untilServedBy(region: string): Promise<void> {
    const endMs = this.cluster.nowMs + 60_000;
    while ([this.client, this.operator].some(({ connection }) => connection?.region !== region)) {
      if (this.cluster.nowMs > endMs) throw new Error(`the clients did not move to ${region} within a minute`);
      await this.cluster.advance(100);
    }
  }
}
