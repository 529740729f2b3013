import assert from 'node:assert/strict';
import { appendFileSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { rolloutKeys } from '@skerry/delivery-records';
import { lock, type Hold } from '@skerry/recipes';
import type { Etcd3 } from 'etcd3';
import { startAgent } from '../../../support/harness/cli.ts';
import type { RegionNode } from '../../../support/harness/node.ts';
import type { Program } from '../../../support/harness/program.ts';
import { pause, until } from '../../../support/harness/until.ts';
import { bindInstance, type Binding } from '../../lib/every-api/binding.ts';
import { consul } from '../../lib/every-api/consul.ts';
import { connectNative, hungMs, type Deployment, type Target } from '../../lib/every-api/deployment.ts';
import { connectEtcd } from '../../lib/every-api/etcd.ts';
import { EventStream } from '../../lib/every-api/http.ts';
import { useNative } from '../../lib/every-api/native.ts';
import { checkAll } from './checks.ts';

const watchedKey = 'watched';
const prefix = 'shop/';

/**
 * The callers that live through the whole run, all in the first region: two clients with a watch and a lock each, a
 * binding, an agent, and watchers of the other APIs. One client and the agent use JWTs.
 */
export class Residents {
  readonly #deployment: Deployment;
  readonly #node: RegionNode;
  readonly #directory: string;
  readonly #clients: { readonly name: string; readonly db: Client; hold: Hold }[] = [];
  /** The last value that each watch delivered, or the error that ended it. */
  readonly #watched = new Map<string, string | Error | null>();
  #target!: Target;
  #etcd!: Etcd3;
  #binding!: Binding;
  #agent: Program | null = null;
  #eventId: string | null = null;
  #consulIndex = '0';
  #release = 0;

  private constructor(deployment: Deployment) {
    this.#deployment = deployment;
    this.#node = deployment.cluster.region(0).nodes[0] as RegionNode;
    this.#directory = join(deployment.cluster.folder, 'residents');
  }

  static async start(deployment: Deployment): Promise<Residents> {
    const residents = new Residents(deployment);
    await residents.#start();
    return residents;
  }

  /** Gives the agent a JWT that is valid now, as a kubelet would. */
  async renewToken(): Promise<void> {
    const file = join(this.#directory, 'token');
    writeFileSync(`${file}.new`, await this.#deployment.issuer.sign('agent'));
    renameSync(`${file}.new`, file);
  }

  /** No holder could renew its lease while the clocks jumped. Each must notice the loss, and get its lock again. */
  async reacquireLocks(): Promise<void> {
    for (const client of this.#clients) {
      const { name, db, hold } = client;
      await until(`the ${name} client to report its lost lock`, () => hold.lost.aborted, hungMs);
      client.hold = await lock(db, name, { scope: 'region', signal: AbortSignal.timeout(hungMs) });
      assert.ok(client.hold.token > hold.token, `the fencing token ${client.hold.token} follows ${hold.token}`);
    }
  }

  async check(step: string): Promise<void> {
    await checkAll({
      ...Object.fromEntries(
        this.#clients.map(({ name, db }) => [`the ${name} client`, () => useNative(db, `${name}/${step}/`)]),
      ),
      watches: () => this.#checkWatches(step),
      'a staged rollout': () => this.#rollOut(),
    });
  }

  async stop(): Promise<void> {
    this.#agent?.signal('SIGKILL');
    this.#etcd.close();
    await this.#binding.close();
    await Promise.all(this.#clients.map(({ db }) => db.close()));
  }

  /** Waits for the region's record of the agent that {@link stop} has killed. */
  async untilAgentIs(state: 'vanished' | 'forgotten'): Promise<void> {
    const db = await connectNative(this.#target);
    const isReached = async (): Promise<boolean> => {
      const { value } = await db.get(rolloutKeys(prefix).departures(db.home));
      return state === 'forgotten' ? value === null : value?.includes('"agent"') === true;
    };
    try {
      await until(`the agent to count as ${state}`, isReached, hungMs);
    } finally {
      await db.close();
    }
  }

  async #start(): Promise<void> {
    const { cluster, issuer, staticToken } = this.#deployment;
    mkdirSync(join(this.#directory, 'config'), { recursive: true });
    await this.#apply([]);
    const tokens = { static: staticToken, JWT: () => issuer.sign('resident') };
    for (const [name, accessToken] of Object.entries(tokens)) {
      const db = await cluster.region(0).client(undefined, { accessToken, failover: false });
      this.#clients.push({ name, db, hold: await lock(db, name, { scope: 'region' }) });
      this.#watched.set(name, null);
      this.#follow(name, db).catch((error: Error) => this.#watched.set(name, error));
    }
    this.#binding = await bindInstance(this.#db, prefix, 'binding');
    this.#target = await this.#deployment.target(this.#node, staticToken);
    this.#etcd = connectEtcd(this.#target);
    this.#watched.set('etcd', null);
    (await this.#etcd.watch().key(watchedKey).create())
      .on('put', ({ value }) => this.#watched.set('etcd', value.toString()))
      .on('error', (error) => this.#watched.set('etcd', error));
    await this.#startAgent();
  }

  get #db(): Client {
    return this.#clients[0]?.db as Client;
  }

  async #follow(name: string, db: Client): Promise<void> {
    for await (const { events } of db.watch(watchedKey, { cursor: '' }))
      for (const { value = null } of events) this.#watched.set(name, value);
  }

  async #startAgent(): Promise<void> {
    await this.renewToken();
    const flags = `--prefix ${prefix} --dir current --instance agent --health true --no-failover`.split(' ');
    const env = { SKERRY_ENDPOINTS: this.#node.clientUrl, SKERRY_ACCESS_TOKEN_FILE: 'token' };
    const reload = ['--reload', 'cp current/app.json loaded'];
    this.#agent = startAgent([...flags, ...reload], { cwd: this.#directory, env, isAttached: true });
    for (const stream of [this.#agent.child.stdout, this.#agent.child.stderr])
      stream?.on('data', (text: string) => appendFileSync(join(this.#directory, 'agent.log'), text));
  }

  /** The event stream and the blocking query resume from their positions in the previous step. */
  async #checkWatches(value: string): Promise<void> {
    const stream = await EventStream.open(this.#target, watchedKey, this.#eventId);
    await this.#db.set(watchedKey, value);
    await stream.untilIncludes(`"value":"${value}"`);
    this.#eventId = stream.lastId;
    await stream.close();
    const { json, index } = await consul(this.#target, `GET /v1/kv/${watchedKey}?index=${this.#consulIndex}`);
    assert.equal((json as { readonly Value: string }[])[0]?.Value, btoa(value));
    this.#consulIndex = index ?? '';
    for (const name of this.#watched.keys()) {
      const hasDelivered = (): boolean => {
        const last = this.#watched.get(name);
        if (last instanceof Error) throw new Error(`the ${name} watch failed: ${String(last)}`);
        return last === value;
      };
      await until(`the ${name} watch to deliver "${value}"`, hasDelivered, hungMs);
    }
  }

  async #rollOut(): Promise<void> {
    const areHealthy = async (): Promise<boolean> => {
      await pause(100);
      const { entries } = await this.#db.list(rolloutKeys(prefix).report(''));
      return entries.length === 2 && entries.every(({ value }) => value?.includes('"healthy"'));
    };
    await until('the agent and the binding to report that they are healthy', areHealthy, hungMs);
    const { value, output } = await this.#apply(['--stages', '1,100%', '--bake', '100ms']);
    const { rollout } = JSON.parse(output) as { rollout: { state: string; selected: number } };
    assert.deepEqual([rollout.state, rollout.selected], ['promoted', 2]);
    const loaded = join(this.#directory, 'loaded');
    assert.deepEqual(
      [existsSync(loaded) && readFileSync(loaded, 'utf8'), this.#binding.value['app.json']],
      [value, value],
    );
  }

  async #apply(flags: readonly string[]): Promise<{ readonly value: string; readonly output: string }> {
    const directory = join(this.#directory, 'config');
    const value = JSON.stringify({ release: ++this.#release });
    writeFileSync(join(directory, 'app.json'), value);
    const args = ['apply', directory, '--prefix', prefix, '-o', 'json', ...flags];
    return { value, output: await this.#deployment.skerry(this.#node, args) };
  }
}
