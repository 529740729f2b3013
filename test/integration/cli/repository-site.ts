import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { bindConfig, type Config } from '@skerry/config';
import { rolloutStatus } from '@skerry/delivery';
import { deliveryPrefix, recordsUnder } from '@skerry/delivery-records';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { until } from '../../support/harness/until.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { Checkout } from './repository-checkout.ts';

type Files = Readonly<Record<string, string>>;

export const environments = ['staging/', 'prod/'] as const;

/** The actions that each command needs on the prefixes of the targets. */
export const rights = {
  plan: 'read',
  direct: 'read,write',
  staged: 'read,write,watch',
  schemas: 'read,write,watch,schema',
} as const;

const schema = {
  '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value: value as Files }) },
} as const;

/** An instance of a service. It is unhealthy while one of its timeouts is 1 ms, which the schemas allow. */
export class Instance {
  /** While this is pending, no health check finishes, so no stage that has selected the instance can pass. */
  checksWaitFor: Promise<void> = Promise.resolve();
  readonly #versions: Files[] = [];
  #following: Promise<void> | null = null;
  #config: Config<Files> | null = null;

  async start(db: Client, prefix: string, { name, region }: { name: string; region: string }): Promise<void> {
    this.#config = await bindConfig(db, {
      prefix: [`${prefix}default/`, `${prefix}${region}/`],
      schema,
      format: 'text',
      startTimeoutMs: 60_000,
      rollout: { prefix, instance: name, health: () => this.#check(), healthIntervalMs: 25, healthTimeoutMs: 120_000 },
    });
    this.#following = this.#follow(this.#config);
  }

  /** The content of a file in the version that runs now. */
  runs(file: string): string | undefined {
    return this.#config?.value[file];
  }

  /** Every content of the file that this instance has run, in order. */
  ran(file: string): (string | undefined)[] {
    const contents = [...this.#versions.map((files) => files[file]), this.runs(file)];
    return contents.filter((content, i, all) => i === 0 || content !== all[i - 1]);
  }

  async stop(): Promise<void> {
    await this.#config?.close();
    await this.#following;
  }

  async #follow(config: Config<Files>): Promise<void> {
    for await (const files of config.watch()) this.#versions.push(files);
  }

  async #check(): Promise<boolean> {
    await this.checksWaitFor;
    if (Object.values(this.#config?.value ?? {}).some((text) => /timeoutMs: 1$/im.test(text)))
      throw new Error('calls time out after 1 ms');
    return true;
  }
}

/** A node with access control, a checkout of the example, and instances of its services. */
export class Site {
  readonly region: HttpRegion;
  /** The node of `region-2`, if the site has one. Otherwise that name only selects a layer. */
  readonly second: HttpRegion | null;
  /** An administrator's client. */
  readonly db: Client;
  readonly root: string;
  checkout: Checkout;
  readonly #tokens = new Map<string, Promise<string>>();
  readonly #instances: Instance[] = [];
  #instanceCount = 0;
  readonly #instanceClients = new Map<HttpRegion, Promise<Client>>();

  private constructor(parts: Pick<Site, 'region' | 'second' | 'db' | 'checkout' | 'root'>) {
    this.region = parts.region;
    this.second = parts.second;
    this.db = parts.db;
    this.checkout = parts.checkout;
    this.root = parts.root;
  }

  static async start({ hasSecondRegion = false }: { readonly hasSecondRegion?: boolean } = {}): Promise<Site> {
    const root = createTestDirectory('repository');
    const [region, checkout] = await Promise.all([
      HttpRegion.start(['a'], { partitions: 2, ...(hasSecondRegion && { region: 'region-1', regions: 'region-2' }) }),
      Checkout.ofExample(join(root, 'config')),
    ]);
    const regions = `region-1=${region.secure.server.peerUrl}`;
    const second = hasSecondRegion
      ? await HttpRegion.start(['b'], { partitions: 2, region: 'region-2', regions })
      : null;
    await Promise.all([region.untilFinalized(), second?.untilFinalized()]);
    const db = await connect({ endpoints: [region.secure.server.clientUrl], accessToken: bootstrapToken });
    return new Site({ region, second, db, checkout, root });
  }

  get endpoint(): string {
    return this.region.secure.server.clientUrl;
  }

  /** A token that has only these comma-separated actions on these prefixes. */
  token(actions: string, prefixes: readonly string[] = environments): Promise<string> {
    const id = `${actions}:${prefixes.join()}`;
    const rules = prefixes.map((prefix) => ({ prefix, allow: actions.split(',') }));
    const token = this.#tokens.get(id) ?? this.region.secure.token(`token-${this.#tokens.size}`, rules);
    this.#tokens.set(id, token);
    return token;
  }

  /** Runs a command in this process. */
  async run(line: string, token: string | Promise<string> = bootstrapToken): Promise<CommandResult> {
    return skerry(this.endpoint, line.split(' '), { env: { SKERRY_ACCESS_TOKEN: await token } });
  }

  /** Runs `plan` or `apply` on a checkout. */
  runOn(checkout: Checkout, line: string, token: string | Promise<string>): Promise<CommandResult> {
    return this.run(`${line} --file ${checkout.manifest}`, token);
  }

  plan(flags = ''): Promise<CommandResult> {
    return this.runOn(this.checkout, `plan ${flags}`.trim(), this.token(rights.plan));
  }

  /** Applies the checkout with the manifest's stages, and a short bake time. */
  apply(actions: string, flags = ''): Promise<CommandResult> {
    return this.runOn(this.checkout, `apply --bake 50ms ${flags}`.trim(), this.token(actions));
  }

  /** Starts an instance with the rights of an instance, and waits until a rollout could select it. */
  async instance(prefix: string, region = 'region-1'): Promise<Instance> {
    const node = (region === 'region-2' ? this.second : null) ?? this.region;
    const client = this.#instanceClients.get(node) ?? this.#connectInstances(node);
    this.#instanceClients.set(node, client);
    const instance = new Instance();
    this.#instances.push(instance);
    const name = `instance-${++this.#instanceCount}`;
    await instance.start(await client, prefix, { name, region });
    await until(`${name} to be healthy`, async () =>
      (await rolloutStatus(this.db, prefix)).regions
        .flatMap(({ groups }) => groups)
        .some(({ state, instances }) => state === 'healthy' && instances.some((one) => one.name === name)),
    );
    return instance;
  }

  async #connectInstances(node: HttpRegion): Promise<Client> {
    const token = await this.token('read,watch,report');
    await until(
      'the token to arrive',
      async () => (await node.call('GET /v1/kv?prefix=prod/', { token })).status === 200,
    );
    // The instances of a region are lost with it.
    return connect({ endpoints: [node.secure.server.clientUrl], accessToken: token, failover: false });
  }

  async value(key: string): Promise<string | null> {
    return (await this.db.get(key)).value;
  }

  /** The version of every key and delivery record, except the reports that instances write. */
  async versions(): Promise<Readonly<Record<string, unknown>>> {
    const lists = await Promise.all([...environments, deliveryPrefix].map((prefix) => this.db.list(prefix)));
    const entries = lists
      .flatMap((list) => list.entries)
      .filter(({ key }) => !key.startsWith(recordsUnder('report', '')));
    return Object.fromEntries(entries.map(({ key, version }) => [key, version]));
  }

  /** Returns to an empty store and a new checkout, which is much cheaper than starting another node. */
  async reset(): Promise<void> {
    await this.#stopInstances();
    const reports = (await this.db.list(recordsUnder('report', ''))).entries.map(({ key }) => key);
    const actions = [...Object.keys(await this.versions()), ...reports].map((key) => ({ delete: key }));
    // oxlint-disable-next-line unicorn/no-thenable -- `then` is the branch of a transaction
    if (actions.length > 0) await this.db.txn({ then: actions });
    this.checkout = await Checkout.ofExample(join(createTestDirectory('checkout', this.root), 'config'));
  }

  async #stopInstances(): Promise<void> {
    await Promise.all(this.#instances.splice(0).map((instance) => instance.stop()));
  }

  async stop(): Promise<void> {
    await this.#stopInstances();
    const clients = [this.db, ...(await Promise.all(this.#instanceClients.values()))];
    await Promise.all(clients.map((client) => client.close()));
    await Promise.all([this.region.stop(), this.second?.stop()]);
    removeTestDirectory(this.root);
  }
}
