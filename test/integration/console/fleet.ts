import type { Client } from '@skerry/client';
import { bindConfig, type Config } from '@skerry/config';
import { apply, plan, rolloutStatus, startRollout, type Plan, type Stage } from '@skerry/delivery';
import { expect, onTestFinished } from 'vitest';

type Values = Readonly<Record<string, string>>;

export interface Fleet {
  /** Stores a candidate that is held after its last stage. */
  start(value: string, options: { readonly message: string; readonly stages: readonly Stage[] }): Promise<string>;
  /** The values that the instances run, without duplicates. */
  running(): (string | undefined)[];
}

export const failureReason = 'health check returned 502 <img src=x>';
export const settingsOf = (upstream: string): string => `upstream: ${upstream}\ntimeoutMs: 2000\nretries: 3`;

const schema = {
  '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value: value as Values }) },
} as const;

/** Binds three instances for each client to the key `app` of a prefix. A value that contains `broken` fails their health check. */
export async function startFleet(clients: readonly [Client, ...Client[]], prefix: string): Promise<Fleet> {
  const [db] = clients;
  const planOf = (value: string): Promise<Plan> => plan(db, new Map([['app', Buffer.from(value)]]), { prefix });
  await apply(db, await planOf(settingsOf('blue')), {});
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
  const settings = { bakeMs: 200, deadlineMs: 30_000, tolerate: { count: 0 }, hasGate: false, hold: true };
  return {
    start: async (value, { message, stages }) =>
      startRollout(db, await planOf(value), { settings: { ...settings, stages }, message, author: 'pipeline' }),
    running: () => [...new Set(configs.map(({ value }) => value['app']))],
  };
}
