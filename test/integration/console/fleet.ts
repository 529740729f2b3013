import type { Client } from '@skerry/client';
import { bindConfig, type Config } from '@skerry/config';
import {
  apply,
  plan,
  promoteRollout,
  rolloutStatus,
  startRollout,
  type Plan,
  type RolloutSettings,
  type Stage,
} from '@skerry/delivery';
import { expect, onTestFinished } from 'vitest';

type Values = Readonly<Record<string, string>>;

export interface Fleet {
  /** Stores a candidate that is held after its last stage. */
  start(value: string, options: { readonly message: string; readonly stages: readonly Stage[] }): Promise<string>;
  /** The values that the instances run, without duplicates. */
  running(): (string | undefined)[];
  /** Closes the instances that do not run the first value. */
  stopCanaries(): Promise<void>;
}

export const failureReason = 'health check returned 502 <img src=x>';
export const settingsOf = (upstream: string): string => `upstream: ${upstream}\ntimeoutMs: 2000\nretries: 3`;

const schema = {
  '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value: value as Values }) },
} as const;

export const settings: RolloutSettings = {
  stages: [{ percent: 100 }],
  bakeMs: 200,
  deadlineMs: 60_000,
  tolerate: { count: 0 },
  hasGate: false,
  hold: true,
  untested: 'warn',
};

export function planOf(db: Client, prefix: string, files: Values): Promise<Plan> {
  return plan(db, new Map(Object.entries(files).map(([name, text]) => [name, Buffer.from(text)])), { prefix });
}

/** Starts a rollout and forces its promotion. Returns its ID. */
export async function forceRollout(db: Client, planned: Plan, message: string): Promise<string> {
  const id = await startRollout(db, planned, { settings, message, author: 'pipeline' });
  await promoteRollout(db, planned.prefix, { force: true, author: 'alice' });
  return id;
}

/** Binds three instances for each client to the key `app` of a prefix. A value that contains `broken` fails their health check. */
export async function startFleet(clients: readonly [Client, ...Client[]], prefix: string): Promise<Fleet> {
  const [db] = clients;
  await apply(db, await planOf(db, prefix, { app: settingsOf('blue') }), {});
  await db.replicated({ regions: 'all' });
  const configs: Config<Values>[] = [];
  const bind = async (client: Client, index: number): Promise<void> => {
    const health = (): void => {
      if (configs[index]?.value['app']?.includes('broken') === true) throw new Error(failureReason);
    };
    const rollout = { prefix, instance: `web-${index + 1}`, health, healthIntervalMs: 20 };
    configs[index] = await bindConfig(client, { prefix, schema, format: 'text', rollout });
  };
  onTestFinished(async () => void (await Promise.all(configs.map(async (config) => config.close()))));
  await Promise.all(clients.flatMap((client) => [client, client, client]).map(bind));
  const healthy = async (): Promise<unknown[]> =>
    (await rolloutStatus(db, prefix)).regions
      .flatMap(({ groups }) => groups)
      .flatMap(({ state, instances }) => (state === 'healthy' ? instances : []));
  await expect.poll(healthy, { timeout: 15_000 }).toHaveLength(configs.length);
  return {
    start: async (value, { message, stages }) =>
      startRollout(db, await planOf(db, prefix, { app: value }), {
        settings: { ...settings, stages },
        message,
        author: 'pipeline',
      }),
    running: () => [...new Set(configs.map(({ value }) => value['app']))],
    stopCanaries: async () => {
      const canaries = configs.filter(({ value }) => value['app'] !== settingsOf('blue'));
      for (const canary of canaries) {
        await canary.close();
        configs.splice(configs.indexOf(canary), 1);
      }
    },
  };
}
