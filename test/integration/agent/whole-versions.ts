import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { bindConfig, type Config, type ConfigOptions } from '@skerry/config';
import { expect, onTestFinished } from 'vitest';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startAgent } from '../../support/harness/cli.ts';
import type { Program } from '../../support/harness/program.ts';

export type Values = Readonly<Record<string, string | null>>;

export const patience: { readonly timeout: number } = { timeout: 30_000 };
const schema = {
  '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value: value as Values }) },
} as const;

export async function commit(db: Client, prefix: string, values: Values): Promise<void> {
  const then = Object.entries(values).map(([name, value]) =>
    value === null ? { delete: prefix + name } : { set: prefix + name, value },
  );
  expect((await db.txn({ then }, { blocking: true })).outcome).toBe('applied');
}

export async function bind(db: Client, options: Partial<ConfigOptions<Values>>): Promise<Config<Values>> {
  const config = await bindConfig(db, { schema, format: 'text', startTimeoutMs: 30_000, ...options });
  onTestFinished(() => config.close());
  return config;
}

/** A directory in which agents keep one prefix as `files`. */
export class Host {
  readonly root: string = temporaryDirectory();
  readonly #prefix: string;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  agent(endpoint: string, ...flags: readonly string[]): Program {
    const options = { cwd: this.root, env: { SKERRY_ENDPOINTS: endpoint } };
    return killedAtEnd(startAgent(['--prefix', this.#prefix, '--dir', 'files', ...flags], options));
  }

  readonly files = (): Values => {
    const directory = join(this.root, 'files');
    return Object.fromEntries(
      readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'utf8')]),
    );
  };
}
