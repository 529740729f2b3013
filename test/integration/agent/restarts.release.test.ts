import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rolloutKeys } from '@skerry/delivery-records';
import { describe, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { cleanedUp, killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startCli } from '../../support/harness/cli.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { outputOf, Program } from '../../support/harness/program.ts';
import { pause, until } from '../../support/harness/until.ts';
import { createIdentity, hasSops, sopsEncrypt } from '../../support/encryption.ts';
import { freePorts } from '../../support/ports.ts';
import { hasNginx, nginxConfig } from './nginx.ts';
import { hasPython, isSettled, readRecords, RestartingServer, type ServerRecord } from './restarting-server.ts';

type Variables = Readonly<Record<string, string>>;

const everyInstance = [0, 1, 2, 3, 4, 5];
const patienceMs = 180_000;

/** Six servers that need 3 s to start, two in each of three regions, behind an nginx that gets steady requests. */
class Site {
  readonly cluster: Cluster;
  readonly root = temporaryDirectory();
  readonly servers: readonly RestartingServer[];
  readonly agents: Program[] = [];
  readonly failures: string[] = [];
  requests = 0;
  readonly #identity = createIdentity(this.root);
  readonly #port: number;
  /** The index of the first record of the current phase. */
  #phaseStart = 0;

  private constructor(cluster: Cluster, [port = 0, ...ports]: readonly number[]) {
    this.cluster = cluster;
    this.#port = port;
    this.servers = ports.map((own, index) => new RestartingServer(`web-${index}`, own, join(this.root, 'records')));
  }

  static async start(): Promise<Site> {
    const site = new Site(cleanedUp(await Cluster.start({ sizes: [1, 1, 1] })), await freePorts(7));
    onTestFailed(() => void process.stderr.write(site.agents.map(({ stderr }) => stderr.slice(-5_000)).join('\n')));
    mkdirSync(join(site.root, 'config'));
    writeFileSync(join(site.root, 'database'), '');
    site.edit({ RELEASE: 'first' });
    site.editSecret('first');
    await outputOf(site.apply());
    await site.cluster.level();
    for (const index of everyInstance) site.startAgent(index);
    await site.runs({ RELEASE: 'first' });
    await site.#startProxy();
    site.endPhase();
    return site;
  }

  startAgent(index: number): void {
    const flags = [
      ...'--prefix shop/ --sops --env-from app.env --env-from db.env --max-unavailable 1 --min-healthy 1s'.split(' '),
      ...'--health-interval 500ms --health-timeout 5s --timeout 60s'.split(' '),
    ];
    const env = { SKERRY_ENDPOINTS: this.#endpoint(Math.floor(index / 2)), SOPS_AGE_KEY_FILE: this.#identity.file };
    this.agents[index] = (this.servers[index] as RestartingServer).startAgent(flags, { env });
  }

  edit(variables: Variables): void {
    writeFileSync(join(this.root, 'config/app.env'), this.#dotenv(variables));
  }

  editSecret(password: string): void {
    const ciphertext = sopsEncrypt('db.sops.env', `PASSWORD=${password}\n`, { to: [this.#identity] });
    writeFileSync(join(this.root, 'config/db.sops.env'), ciphertext);
  }

  apply(...flags: string[]): Program {
    return this.skerry(['apply', 'config', '--prefix', 'shop/', ...flags]);
  }

  /** Writes the environment directly, as a hotfix does. */
  async write(variables: Variables, region = 0): Promise<void> {
    await outputOf(this.skerry(['kv', 'set', 'shop/app.env', this.#dotenv(variables)], region));
  }

  skerry(args: readonly string[], region = 0): Program {
    return killedAtEnd(startCli(args, { cwd: this.root, env: { SKERRY_ENDPOINTS: this.#endpoint(region) } }));
  }

  /** Waits until these instances have started with the variables. */
  async runs(variables: Variables, indexes: readonly number[] = everyInstance): Promise<void> {
    const isDone = (index: number): boolean => {
      const last = this.#records().findLast(({ name }) => name === `web-${index}`);
      const hasVariables = Object.entries(variables).every(([name, value]) => last?.env[name] === value);
      return last?.event === 'up' && hasVariables && isSettled(this.agents[index] as Program);
    };
    await until(`the instances to run ${JSON.stringify(variables)}`, () => indexes.every(isDone), patienceMs);
  }

  /** The servers' records of the current phase. */
  get phase(): ServerRecord[] {
    return this.#records().slice(this.#phaseStart);
  }

  /** Returns the number of starts in the phase, and the most servers that were down at the same time. */
  endPhase(): { readonly starts: number; readonly downMax: number } {
    const { phase } = this;
    this.#phaseStart += phase.length;
    const down = new Set<string>();
    let downMax = 0;
    for (const { name, event } of phase) {
      if (event === 'up') down.delete(name);
      else down.add(name);
      downMax = Math.max(downMax, down.size);
    }
    return { starts: phase.filter(({ event }) => event === 'begin').length, downMax };
  }

  #records(): ServerRecord[] {
    return readRecords(join(this.root, 'records'));
  }

  #dotenv(variables: Variables): string {
    const all = { START_SECONDS: '3', DATABASE: join(this.root, 'database'), ...variables };
    return Object.entries(all)
      .map(([name, value]) => `${name}=${value}\n`)
      .join('');
  }

  #endpoint(region: number): string {
    return this.cluster.region(region).nodes[0]?.clientUrl ?? '';
  }

  async #startProxy(): Promise<void> {
    // With one retry, a request fails if it meets two servers that are down.
    const config = nginxConfig(`
      upstream shop { ${this.servers.map(({ port }) => `server 127.0.0.1:${port} max_fails=0;`).join(' ')} }
      server {
        listen 127.0.0.1:${this.#port};
        location / { proxy_pass http://shop; proxy_next_upstream error timeout; proxy_next_upstream_tries 2; }
      }`);
    writeFileSync(join(this.root, 'nginx.conf'), config);
    const command = ['nginx', '-e', 'stderr', '-p', this.root, '-c', 'nginx.conf'];
    await killedAtEnd(new Program(command, { cwd: this.root })).prints('start worker process');
    const over = new AbortController();
    const load = this.#sendRequests(over.signal);
    onTestFinished(() => (over.abort(), load));
  }

  async #sendRequests(over: AbortSignal): Promise<void> {
    for (; !over.aborted; this.requests++) {
      try {
        const response = await fetch(`http://127.0.0.1:${this.#port}/`);
        const body = await response.text();
        if (!response.ok || !body.startsWith('web-')) this.failures.push(`${response.status} ${body}`);
      } catch (error) {
        this.failures.push(String(error));
      }
      await pause(40);
    }
  }
}

const oneByOne = { starts: 6, downMax: 1 };

describe.skipIf(!hasNginx || !hasPython || !hasSops)('six servers (skipped without nginx, Python or sops)', () => {
  test('restart one by one, and no request fails, whichever way a change arrives', async () => {
    const site = await Site.start();

    site.edit({ RELEASE: 'staged' });
    await outputOf(site.apply('--stages', '1,50%', '--bake', '1s'));
    await site.runs({ RELEASE: 'staged' });
    expect(site.endPhase()).toEqual(oneByOne);

    await outputOf(site.skerry(['rollout', 'undo', 'shop/']));
    await site.runs({ RELEASE: 'first' });
    expect(site.endPhase()).toEqual(oneByOne);

    site.edit({ RELEASE: 'first' });
    site.editSecret('rotated');
    await outputOf(site.apply('--stages', '100%', '--bake', '1s'));
    await site.runs({ PASSWORD: 'rotated' });
    expect(site.endPhase()).toEqual(oneByOne);

    site.edit({ RELEASE: 'gated' });
    const gated = await site.apply('--stages', '50%,100%', '--bake', '1s', '--gate', 'exit 1').ended;
    expect(gated.code).toBe(2);
    expect(gated.stdout + gated.stderr).not.toContain('stuck');
    await site.runs({ RELEASE: 'first' });
    expect(site.endPhase()).toEqual(oneByOne);

    site.edit({ RELEASE: 'crashing', CRASH: '1' });
    const crashed = await site.apply('--stages', '1,100%', '--bake', '1s').ended;
    expect([crashed.code, crashed.stdout + crashed.stderr]).toEqual([2, expect.stringContaining('exited with 3')]);
    await site.runs({ RELEASE: 'first' });
    expect(site.endPhase()).toEqual({ starts: 2, downMax: 1 });

    await site.write({ RELEASE: 'direct' }, 1);
    await site.runs({ RELEASE: 'direct', PASSWORD: 'rotated' });
    expect(site.endPhase()).toEqual(oneByOne);
    expect(site.failures).toEqual([]);
    expect(site.requests).toBeGreaterThan(500);

    // An agent that is stopped on a candidate stores its notice, and does not restart the command to return first.
    site.edit({ RELEASE: 'held' });
    await outputOf(site.apply('--stages', '1', '--bake', '1s', '--hold', '--drift', 'overwrite'));
    const canary = site.agents[Number(site.phase[0]?.name.slice(-1))] as Program;
    canary.signal('SIGTERM');
    expect((await canary.ended).code).toBe(0);
    expect(site.phase.map(({ event }) => event)).toEqual(['down', 'begin', 'up', 'down']);
    const db = await site.cluster.region(0).client();
    await until('the stop notice', async () => (await db.list(rolloutKeys('shop/').stopped(''))).entries.length === 1);
  });

  test('survive a hotfix that crashes, and take hotfixes while they are down, partitioned or without a slot holder', async () => {
    const site = await Site.start();

    await site.write({ RELEASE: 'crashing', CRASH: '1' });
    const returned = (): Set<string> =>
      new Set(site.phase.filter(({ event }) => event === 'up').map(({ name }) => name));
    await until('three instances to try the version and return', () => returned().size >= 3, patienceMs);
    await site.write({ RELEASE: 'corrected' });
    await site.runs({ RELEASE: 'corrected' });
    expect(site.endPhase().downMax).toBe(1);

    await site.cluster.isolate(site.cluster.region(2));
    await site.write({ RELEASE: 'partitioned' }, 2);
    await site.runs({ RELEASE: 'partitioned' }, [4, 5]);
    expect(site.endPhase()).toEqual({ starts: 2, downMax: 1 });
    await site.cluster.heal();
    await site.runs({ RELEASE: 'partitioned' });
    expect(site.endPhase()).toEqual({ starts: 4, downMax: 1 });

    await site.write({ RELEASE: 'without a holder' });
    const orphan = await until('a restart', () => site.phase.find(({ event }) => event === 'begin'), patienceMs);
    const holder = Number(orphan.name.slice(-1));
    site.agents[holder]?.signal('SIGKILL');
    await site.runs(
      { RELEASE: 'without a holder' },
      everyInstance.filter((index) => index !== holder),
    );
    site.startAgent(holder);
    await site.agents[holder]?.prints(`an earlier agent started (process ${orphan.pid})`);
    await site.runs({ RELEASE: 'without a holder' });
    expect(site.endPhase()).toEqual({ starts: 7, downMax: 1 });
    expect(site.failures).toEqual([]);

    rmSync(join(site.root, 'database'));
    for (const agent of site.agents) await agent.prints('unhealthy: health check returned 503');
    const logged = site.agents.map(({ stderr }) => stderr.length);
    await site.write({ RELEASE: 'fixed', DATABASE: '/' });
    await site.runs({ RELEASE: 'fixed' });
    expect(site.endPhase()).toEqual({ starts: 6, downMax: 6 });
    expect(site.agents.map(({ stderr }, index) => stderr.slice(logged[index])).join()).not.toContain('took a slot');
  });
});
