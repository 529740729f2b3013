import { assertPresent, utf8Encode } from '@skerry/base';
import type { Client } from '@skerry/client';
import { apply, plan, runRollout, startRollout, undoRollout, type Gate, type Plan } from '@skerry/delivery';
import {
  readInstanceReport,
  recordKey,
  rolloutKeys,
  type InstanceReport,
  type RolloutKeys,
} from '@skerry/delivery-records';
import { startWallMs } from '@skerry/testing/internal';
import { expect } from 'vitest';
import { prefix, RestartingFleet, type Server, type ServerOptions } from './restarting-fleet.ts';

export const keys: RolloutKeys = rolloutKeys(prefix);

/** A fleet with one server in each of the listed regions, which runs `v1`. The operator is in region 1. */
export class Scene extends RestartingFleet {
  #db: Client | null = null;

  static async start(regions: readonly number[], options: ServerOptions = {}): Promise<Scene> {
    const scene = new Scene(Math.max(1, ...regions));
    const [operator, ...clients] = await scene.cluster.clients([1, ...regions], { failover: true });
    scene.#db = operator;
    await scene.finish(apply(scene.db, await scene.#plan('v1'), scene.clock));
    await scene.cluster.run(500);
    for (const client of clients) scene.add(client, options);
    await scene.settle('v1');
    scene.reset();
    return scene;
  }

  get db(): Client {
    return assertPresent(this.#db, 'the scene has started');
  }

  get clock(): { readonly wallClock: () => number } {
    return { wallClock: () => startWallMs + Math.round(this.cluster.nowMs) };
  }

  server(index: number): Server {
    return assertPresent(this.servers[index], 'the server exists');
  }

  finish<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.finish(promise, 120_000);
  }

  async write(env: string, db = this.db): Promise<void> {
    await this.finish(db.set(`${prefix}env`, env));
  }

  async join(options: ServerOptions = {}): Promise<Server> {
    const [client] = await this.cluster.clients([1]);
    return this.add(client, options);
  }

  /** Resolves with the state in which the rollout ends. */
  async rollOut(env: string, gate?: Gate): Promise<string> {
    const stages = [{ count: 1 }, { percent: 50 }];
    const settings = { stages, bakeMs: 500, deadlineMs: 60_000, tolerate: { count: 0 }, hasGate: !!gate, hold: false };
    await this.finish(startRollout(this.db, await this.#plan(env), { ...this.clock, settings, drift: 'overwrite' }));
    const options = { ...this.clock, ...(gate && { gate }) };
    return (await this.finish(runRollout(this.db, prefix, options))).state;
  }

  async reports(): Promise<(InstanceReport | null)[]> {
    const { entries } = await this.finish(this.db.list(keys.report(''), { as: 'bytes' }));
    return entries.map(({ value = null }) => readInstanceReport(value));
  }

  /** The kinds of the stored queue places, claims and marks. */
  async leftovers(): Promise<string[]> {
    await this.cluster.run(1_000);
    const { entries } = await this.finish(this.db.list(recordKey('report', prefix)));
    return entries.flatMap(({ key }) => /\0(queue|claim|mark):/.exec(key)?.[1] ?? []);
  }

  async holder(): Promise<Server> {
    const find = (): Server | undefined => this.living.find(({ follower }) => follower.status.hasSlot);
    await this.until(() => find() !== undefined);
    return assertPresent(find(), 'a server holds a slot');
  }

  startsOf(env: string): RestartingFleet['starts'] {
    return this.starts.filter((start) => start.env === env);
  }

  async #plan(env: string): Promise<Plan> {
    return this.finish(plan(this.db, new Map([['env', utf8Encode(env)]]), { prefix }));
  }
}

/** Runs a staged change, an undo, a direct write and an abort by the gate. Each must restart one server at a time, and each server once. */
export async function expectOneAtATime(scene: Scene): Promise<void> {
  expect(await scene.rollOut('v2')).toBe('promoted');
  await scene.settle('v2');
  await scene.finish(undoRollout(scene.db, prefix, scene.clock));
  await scene.settle('v1');

  await scene.write('v3');
  await scene.holder();
  await scene.cluster.run(500);
  const reports = await scene.reports();
  const waiting = { state: 'healthy', waiting: 'slot', reason: 'waiting for a slot to restart', maxUnavailable: 1 };
  expect(reports.filter((one) => one?.hasSlot)).toMatchObject([{ state: 'baking', starting: true, restartMs: 5_500 }]);
  expect(reports.filter((one) => !one?.hasSlot)).toMatchObject(
    Array.from({ length: scene.servers.length - 1 }, () => waiting),
  );
  await scene.settle('v3');
  for (const { starts } of scene.servers) expect(starts).toEqual(['v1', 'v2', 'v1', 'v3']);

  const gate: Gate = ({ stage }) => Promise.resolve(stage === 2 ? 'too many errors' : null);
  expect(await scene.rollOut('v4', gate)).toBe('aborted');
  await scene.settle('v3');
  expect(scene.startsOf('v4')).toHaveLength(Math.ceil(scene.servers.length / 2));
  expect(scene.downMax).toBe(1);
  expect(scene.servers.flatMap(({ kept }) => kept)).not.toContain('v4');
  expect(await scene.leftovers()).toEqual([]);
}
