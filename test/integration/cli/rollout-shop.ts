import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { bindConfig, type Config, type ConfigOptions } from '@skerry/config';
import { expect, onTestFinished } from 'vitest';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { rolloutStatus } from '@skerry/delivery';

type Values = Readonly<Record<string, string>>;

/** Accepts any values. */
export const schema: ConfigOptions<Values>['schema'] = {
  '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value: value as Values }) },
};
export const patience: { readonly timeout: number } = { timeout: 30_000 };

/** Three instances of a prefix with the one key `app`. */
interface Fleet {
  /** Writes the file, and returns the command that applies it. */
  readonly applying: (app: string, flags?: string) => string[];
  /** The values that the instances run, sorted. */
  readonly running: () => unknown[];
  readonly stored: () => Promise<string | null>;
}

/** One node with access rules, on which a pipeline rolls out the keys under `shop/`. */
export class Shop {
  readonly root: string = createTestDirectory('rollout');
  readonly region: HttpRegion;
  readonly endpoint: string;
  /** A client with all permissions. */
  readonly db: Client;
  /** The variables of the pipeline. */
  readonly env: Readonly<Record<string, string>>;

  private constructor(region: HttpRegion, db: Client, token: string) {
    this.region = region;
    this.endpoint = region.secure.server.clientUrl;
    this.db = db;
    this.env = { SKERRY_ENDPOINTS: this.endpoint, SKERRY_ACCESS_TOKEN: token };
  }

  static async start(): Promise<Shop> {
    const region = await HttpRegion.start(['a'], { partitions: 2 });
    await region.untilFinalized();
    const token = await region.secure.token('pipeline', [{ prefix: 'shop/', allow: ['read', 'write', 'watch'] }]);
    const db = await connect({ endpoints: [region.secure.server.clientUrl], accessToken: bootstrapToken });
    return new Shop(region, db, token);
  }

  async stop(): Promise<void> {
    await this.db.close();
    await this.region.stop();
    removeTestDirectory(this.root);
  }

  run(...words: string[]): Promise<CommandResult> {
    return skerry(this.endpoint, words, { env: this.env });
  }

  /** Returns a function that writes files, and gives the command that applies them. */
  applier(prefix: string): (files: Values, flags?: string) => string[] {
    const directory = join(this.root, prefix);
    return (files: Values, flags = ''): string[] => {
      for (const [name, value] of Object.entries(files)) {
        mkdirSync(dirname(join(directory, name)), { recursive: true });
        writeFileSync(join(directory, name), value);
      }
      return ['apply', directory, '--prefix', prefix, ...flags.split(' ').filter((word) => word !== '')];
    };
  }

  /** A healthy instance that reads these directories of the prefix. The value `bad` fails its health check. */
  async instanceOf(
    prefix: string,
    instance: string,
    layers: readonly string[],
    isWell: () => boolean = () => true,
  ): Promise<Config<Values>> {
    let config: Config<Values> | undefined = undefined;
    const health = (): boolean => {
      if (Object.values(config?.value ?? {}).includes('bad')) throw new Error('returned \u001b[2J502');
      return isWell();
    };
    const rollout = { prefix, instance, health, healthIntervalMs: 10, healthTimeoutMs: 60_000 };
    config = await bindConfig(this.db, {
      prefix: layers.map((layer) => prefix + layer),
      schema,
      format: 'text',
      startTimeoutMs: 60_000,
      rollout,
    });
    onTestFinished(() => config.close());
    await expect.poll(() => this.healthyNames(prefix), patience).toContain(instance);
    return config;
  }

  async healthyNames(prefix: string): Promise<string[]> {
    const groups = (await rolloutStatus(this.db, prefix)).regions.flatMap((one) => one.groups);
    return groups.flatMap(({ state, instances }) => (state === 'healthy' ? instances.map(({ name }) => name) : []));
  }

  /** Starts a fleet that runs the value `old`. */
  async fleetOf(prefix: string): Promise<Fleet> {
    const applying = (app: string, flags = ''): string[] => this.applier(prefix)({ app }, flags);
    expect((await this.run(...applying('old'))).code).toBe(0);
    const configs = await Promise.all([0, 1, 2].map((index) => this.instanceOf(prefix, `web-${index}`, [''])));
    expect((await this.run('rollout', 'status', prefix)).out).toMatch(/healthy +3 +web-0, web-1, web-2/);
    const running = (): unknown[] => configs.map(({ value }) => value['app']).sort();
    return { applying, running, stored: async () => (await this.db.get(`${prefix}app`)).value };
  }
}
