import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Client } from '@skerry/client';
import { rolloutKeys, type InstanceReport } from '@skerry/delivery-records';
import type { Region } from '../../../support/harness/region.ts';
import { pause, until } from '../../../support/harness/until.ts';
import { Tally } from '../fleet/workload.ts';
import { besideSources } from '../../lib/beside-sources.ts';
import { inParallel } from '../../lib/in-parallel.ts';
import { processorMs } from '../../lib/processor-time.ts';
import { bootstrapToken, hungMs, prefix, type Site } from './pipeline.ts';

export interface BindingsSpec {
  readonly checkout: string;
  readonly endpoints: readonly string[];
  readonly accessToken: string;
  readonly prefix: string;
  readonly startTimeoutMs: number;
}

export type BindingsRequest =
  | { readonly kind: 'grow'; readonly count: number }
  | { readonly kind: 'usage' | 'changes' };

export interface BindingsState {
  /** In both directions, since the process started. */
  readonly bytes: number;
  readonly connections: number;
  /** For each binding, the releases of its change events since the last request of the kind `changes`. Empty for other kinds. */
  readonly changes: readonly (readonly unknown[])[];
  /** Since the last request. */
  readonly problems: readonly string[];
}

const deletesAtOnce = 50;
const listEveryMs = 250;

/** Bindings in a process of their own, with a health check and a connection each, and a token that may only read, watch and report. */
export class Instances {
  readonly #admin: Client;
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;
  readonly #tally = new Tally();
  #count = 0;

  private constructor(admin: Client, spec: BindingsSpec) {
    this.#admin = admin;
    this.#child = fork(besideSources('../scale/rollout-fleet/bindings.mjs'), [JSON.stringify(spec)], { execArgv: [] });
    this.#ended = once(this.#child, 'exit');
  }

  static async of({ region, checkout }: Site): Promise<Instances> {
    const admin = await region.client(region.nodes, { accessToken: bootstrapToken });
    const endpoints = region.nodes.map(({ clientUrl }) => clientUrl);
    const accessToken = await createToken(region);
    const instances = new Instances(admin, { checkout, endpoints, accessToken, prefix, startTimeoutMs: hungMs });
    await instances.#nextMessage();
    return instances;
  }

  get count(): number {
    return this.#count;
  }

  get problems(): string[] {
    return this.#tally.problems;
  }

  /** The totals since the process started. */
  async usage(): Promise<{ readonly bytes: number; readonly connections: number; readonly cpuMs: number }> {
    const { bytes, connections } = await this.#ask({ kind: 'usage' });
    return { bytes, connections, cpuMs: processorMs(this.#child.pid ?? null) };
  }

  async growTo(count: number): Promise<void> {
    await this.#ask({ kind: 'grow', count });
    this.#count = count;
    const isSettled = async (): Promise<boolean> => {
      // A listing is large, and must not compete with the instances.
      await pause(listEveryMs);
      return this.isSettled();
    };
    await until(`${count} healthy reports`, isSettled, hungMs);
  }

  /** Whether every instance reports that it is healthy on the same stored version. */
  async isSettled(): Promise<boolean> {
    const versions: (string | null)[] = [];
    for await (const { value } of this.#admin.entries(rolloutKeys(prefix).report(''))) {
      const { state, rollout, version } = JSON.parse(value ?? '') as InstanceReport;
      if (state === 'healthy' && rollout === null) versions.push(version);
    }
    return versions.length === this.count && new Set(versions).size === 1;
  }

  /** Since the last check, each instance must have had one change event, with this release. */
  async checkChanges(release: string): Promise<void> {
    for (const changes of (await this.#ask({ kind: 'changes' })).changes) {
      const seen = JSON.stringify(changes);
      if (seen !== JSON.stringify([release])) this.#tally.fail(`the change events for release ${release} were ${seen}`);
    }
  }

  /** Selections outlast a rollout. They would add to the cost of the next one, but only for the instances that had one. */
  async deleteSelections(): Promise<void> {
    const keys: string[] = [];
    for await (const { key } of this.#admin.entries(rolloutKeys(prefix).selection(''))) keys.push(key);
    await inParallel({ count: keys.length, open: deletesAtOnce }, (index) => this.#admin.delete(keys[index] as string));
  }

  async close(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#ended;
  }

  async #ask(request: BindingsRequest): Promise<BindingsState> {
    this.#child.send(request);
    const state = (await this.#nextMessage()) as BindingsState;
    for (const problem of state.problems) this.#tally.fail(problem);
    return state;
  }

  async #nextMessage(): Promise<unknown> {
    const message = await Promise.race([once(this.#child, 'message'), this.#ended.then(() => null)]);
    if (message === null) throw new Error('the process of the instances has ended');
    return message[0];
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
