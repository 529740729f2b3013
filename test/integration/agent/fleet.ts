import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Client } from '@skerry/client';
import { readInstanceReport, rolloutKeys, type InstanceReport } from '@skerry/delivery-records';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startAgent, startCli } from '../../support/harness/cli.ts';
import type { Cluster } from '../../support/harness/cluster.ts';
import type { Program } from '../../support/harness/program.ts';

type Files = Readonly<Record<string, string>>;

export interface HostOptions {
  /** They follow the usual flags, and so replace them. */
  readonly flags?: readonly string[];
}

/** A directory in which successive agents keep the prefix as `files`. Its application is unhealthy while `main` contains `bad`. */
export class Host {
  readonly name: string;
  readonly root: string = temporaryDirectory();
  /** The latest agent. */
  agent: Program;
  readonly #flags: readonly string[];
  readonly #endpoints: string;

  constructor(name: string, flags: readonly string[], endpoints: string) {
    const files = ['--instance', name, '--dir', 'files', '--layout', 'volume'];
    const health = ['--health', '! grep -q bad files/main', '--health-interval', '250ms', '--health-timeout', '10s'];
    const reload = ['--reload', 'cat files/main >> loaded && echo >> loaded'];
    this.name = name;
    this.#flags = [...files, ...health, ...reload, ...flags];
    this.#endpoints = endpoints;
    this.agent = this.start();
  }

  start(): Program {
    const env = { SKERRY_ENDPOINTS: this.#endpoints, SKERRY_HOME: 'region-1' };
    return (this.agent = killedAtEnd(startAgent(this.#flags, { cwd: this.root, env })));
  }

  async stop(): Promise<void> {
    this.agent.signal('SIGTERM');
    await this.agent.ended;
  }

  get main(): string | null {
    return this.#read('files/main');
  }

  /** The content of `main` at each reload. */
  get loaded(): string[] {
    return (this.#read('loaded') ?? '').split('\n').slice(0, -1);
  }

  #read(path: string): string | null {
    return existsSync(join(this.root, path)) ? readFileSync(join(this.root, path), 'utf8') : null;
  }
}

/** The agents and the pipeline of one prefix, all at home in the first region. */
export class Fleet {
  readonly prefix: string;
  readonly #cluster: Cluster;
  readonly #db: Client;
  readonly #source = temporaryDirectory();

  constructor(cluster: Cluster, db: Client, prefix: string) {
    this.#cluster = cluster;
    this.#db = db;
    this.prefix = prefix;
  }

  /** Starts an agent that knows the endpoints of all regions. */
  add(name: string, { flags = [] }: HostOptions = {}): Host {
    const endpoints = this.#cluster.nodes.map(({ clientUrl }) => clientUrl).join(',');
    return new Host(name, ['--prefix', this.prefix, ...flags], endpoints);
  }

  /** Changes these files of the repository, and applies it. */
  apply(files: Files, ...flags: readonly string[]): Program {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.#source, name)), { recursive: true });
      writeFileSync(join(this.#source, name), text);
    }
    return this.run('apply', this.#source, '--prefix', this.prefix, ...flags);
  }

  run(...args: readonly string[]): Program {
    const env = { SKERRY_ENDPOINTS: this.#cluster.region(0).nodes[0]?.clientUrl ?? '' };
    return killedAtEnd(startCli(args, { cwd: this.#source, env }));
  }

  async stored(name = 'main'): Promise<string | null> {
    return (await this.#db.get(this.prefix + name)).value;
  }

  /** The reports that the first region has. */
  async reports(prefix = this.prefix): Promise<InstanceReport[]> {
    const { entries } = await this.#db.list(rolloutKeys(prefix).report(''), { as: 'bytes' });
    return entries.flatMap(({ value = null }) => readInstanceReport(value) ?? []);
  }

  /** Waits for a report of the host with these fields. */
  reported(host: Host, fields: Partial<InstanceReport>, prefix = this.prefix): Promise<InstanceReport> {
    const wanted = Object.entries({ name: host.name, ...fields });
    const matches = (report: InstanceReport): boolean =>
      wanted.every(([name, value]) => Reflect.get(report, name) === value);
    return host.agent.until(`a report with ${JSON.stringify(fields)}`, async () =>
      (await this.reports(prefix)).find(matches),
    );
  }

  async healthy(...hosts: readonly Host[]): Promise<void> {
    for (const host of hosts) await this.reported(host, { state: 'healthy', rollout: null });
  }
}
