import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { vi } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { freePorts } from '../../support/ports.ts';

export const hasPrometheus: boolean = spawnSync('which', ['prometheus']).status === 0;

export interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [seconds: number, value: string];
}

export interface Prometheus {
  readonly url: string;
  query(query: string): Promise<Sample[]>;
  /** Resolves when every target has been scraped, successfully or not, since this call. */
  scraped(): Promise<void>;
  stop(): Promise<void>;
}

export interface Job {
  readonly job_name: string;
  readonly static_configs: readonly { readonly targets: readonly string[]; readonly labels?: object }[];
}

/** Starts a real Prometheus on loopback, and waits for its first scrape of every target. */
export async function startPrometheus(
  jobs: readonly Job[],
  { interval = '250ms', rules = [] as string[] } = {},
): Promise<Prometheus> {
  const directory = createTestDirectory('prometheus');
  const file = join(directory, 'prometheus.yml');
  const global = { scrape_interval: interval, evaluation_interval: interval };
  writeFileSync(file, JSON.stringify({ global, rule_files: rules, scrape_configs: jobs }));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [`--config.file=${file}`, `--storage.tsdb.path=${directory}/data`, `--web.listen-address=${address}`];
  const child = spawn('prometheus', [...flags, '--log.level=error'], { stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(child, 'exit');
  const url = `http://${address}`;
  const targetCount = jobs.flatMap((job) => job.static_configs.flatMap(({ targets }) => targets)).length;
  const prometheus: Prometheus = {
    url,
    async query(query) {
      const response = await fetch(`${url}/api/v1/query`, { method: 'POST', body: new URLSearchParams({ query }) });
      return ((await response.json()) as { data: { result: Sample[] } }).data.result;
    },
    async scraped() {
      const query = `timestamp(up) > ${Date.now() / 1_000}`;
      const check = async (): Promise<void> => {
        const { length } = await prometheus.query(query);
        if (length < targetCount) throw new Error(`Prometheus has scraped ${length} of ${targetCount} targets`);
      };
      await vi.waitFor(check, { timeout: 60_000, interval: 100 });
    },
    async stop() {
      child.kill('SIGKILL');
      await exited;
      removeTestDirectory(directory);
    },
  };
  await prometheus.scraped().catch(async (error: unknown) => {
    await prometheus.stop();
    throw error;
  });
  return prometheus;
}
