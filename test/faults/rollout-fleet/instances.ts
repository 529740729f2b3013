import { connect, type Client } from '@skerry/client';
import { bindConfig, type Config, type StandardSchema } from '@skerry/config';
import { rolloutKeys, type InstanceReport } from '@skerry/protocol';
import { Tally } from '../fleet/workload.ts';
import { inParallel } from '../lib/in-parallel.ts';
import type { Region } from '../lib/region.ts';
import { pause, until } from '../lib/until.ts';
import { bootstrapToken, hungMs, prefix } from './pipeline.ts';

type Values = Readonly<Record<string, string>>;

const schema: StandardSchema<Values> = {
  '~standard': { version: 1, vendor: 'faults', validate: (value) => ({ value: value as Values }) },
};
const joiningAtOnce = 50;
const listEveryMs = 250;

/** Bindings with a connection each, and a token that may only read, watch and report. */
export class Instances {
  readonly #endpoints: readonly string[];
  readonly #admin: Client;
  readonly #accessToken: string;
  /** `changes` holds the releases of the change events since the last check. */
  readonly #all: { readonly config: Config<Values>; readonly changes: unknown[] }[] = [];
  readonly #tally = new Tally();

  private constructor(region: Region, admin: Client, accessToken: string) {
    this.#endpoints = region.nodes.map(({ clientUrl }) => clientUrl);
    this.#admin = admin;
    this.#accessToken = accessToken;
  }

  static async of(region: Region): Promise<Instances> {
    const admin = await region.client(region.nodes, { accessToken: bootstrapToken });
    return new Instances(region, admin, await createToken(region));
  }

  get count(): number {
    return this.#all.length;
  }

  get problems(): string[] {
    return this.#tally.problems;
  }

  async growTo(count: number): Promise<void> {
    const first = this.count;
    await inParallel({ count: count - first, open: joiningAtOnce }, (index) => this.#join(first + index));
    await this.settled();
  }

  /** Waits until every instance reports that it is healthy on the same stored version. */
  async settled(): Promise<void> {
    const isSettled = async (): Promise<boolean> => {
      // A listing is large, and must not compete with the instances.
      await pause(listEveryMs);
      const versions: (string | null)[] = [];
      for await (const { value } of this.#admin.entries(rolloutKeys(prefix).report(''), { limit: 1_000 })) {
        const { state, rollout, version } = JSON.parse(value ?? '') as InstanceReport;
        if (state === 'healthy' && rollout === null) versions.push(version);
      }
      return versions.length === this.count && new Set(versions).size === 1;
    };
    await until(`${this.count} healthy reports`, isSettled, hungMs);
  }

  /** Since the last check, each instance must have had one change event, with this release. */
  checkChanges(release: string): void {
    for (const { changes } of this.#all) {
      const seen = JSON.stringify(changes.splice(0));
      if (seen !== JSON.stringify([release])) this.#tally.fail(`the change events for release ${release} were ${seen}`);
    }
  }

  /** Selections outlast a rollout. They would add to the cost of the next one, but only for the instances that had one. */
  async deleteSelections(): Promise<void> {
    const keys: string[] = [];
    for await (const { key } of this.#admin.entries(rolloutKeys(prefix).selection(''))) keys.push(key);
    await inParallel({ count: keys.length, open: joiningAtOnce }, (index) => this.#admin.delete(keys[index] as string));
  }

  async close(): Promise<void> {
    await Promise.all(this.#all.map(({ config }) => config.close()));
  }

  async #join(index: number): Promise<void> {
    const first = index % this.#endpoints.length;
    const endpoints = [...this.#endpoints.slice(first), ...this.#endpoints.slice(0, first)];
    const config = await bindConfig(() => connect({ endpoints, accessToken: this.#accessToken }), {
      prefix,
      schema,
      format: 'text',
      startTimeoutMs: hungMs,
      rollout: { prefix, instance: `web-${index}`, health: () => true },
      onProblem: ({ message }) => this.#tally.fail(message),
    });
    const changes: unknown[] = [];
    config.onChange((values) => changes.push(values['release']));
    this.#all.push({ config, changes });
  }
}

async function createToken({ nodes }: Region): Promise<string> {
  const call = async (method: string, path: string, body: object): Promise<unknown> => {
    const headers = { authorization: `Bearer ${bootstrapToken}`, 'content-type': 'application/json' };
    const url = `${nodes[0]?.clientUrl.replace('ws:', 'http:')}/v1/access/${path}`;
    const response = await fetch(url, { method, headers, body: JSON.stringify(body) });
    if (!response.ok) throw new Error(`${method} ${path} failed: ${await response.text()}`);
    return response.json();
  };
  await call('PUT', 'roles/web', { rules: [{ prefix, allow: ['read', 'watch', 'report'] }] });
  const { token } = (await call('POST', 'tokens', { name: 'web', roles: ['web'], endMs: null })) as { token: string };
  const init = { headers: { authorization: `Bearer ${token}` } };
  for (const { name, adminUrl } of nodes)
    await until(`${name} to know the token`, async () => (await fetch(`${adminUrl}/status`, init)).ok);
  return token;
}
