import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Program } from '../../support/harness/program.ts';
import { signalIfAlive } from '../../support/harness/spawn.ts';
import { pause } from '../../support/harness/until.ts';
import { Line } from '../../support/line.ts';
import { freePorts } from '../../support/ports.ts';
import { programPath } from '../lib/programs.ts';
import type { Sandbox } from '../lib/scenario.ts';
import { bodyOf, type Protocol } from '../lib/servers.ts';

/** The shortest TTL of the leader key that Patroni accepts. */
export const leaderTtlSeconds = 20;

/** PostgreSQL refuses to run as root. In a user namespace, it has another user id and can still read the checkout. */
const asOrdinaryUser = process.getuid?.() === 0 ? ['unshare', '--user', '--map-user=nobody'] : [];

const postgresDirectory = dirname(programPath('postgres'));

/** Each poll starts a process or reaches Patroni's API, so polls are spaced out. */
const pollMs = 250;

export interface MemberOptions {
  readonly name: string;
  readonly protocol: Protocol;
  readonly endpoints: readonly string[];
}

/** A local port, and the line through which other members reach it. */
interface Listener {
  readonly port: number;
  readonly line: Line;
}

async function listener(sandbox: Sandbox): Promise<Listener> {
  const [port = 0] = await freePorts(1);
  const line = await Line.to(`tcp://127.0.0.1:${port}`);
  sandbox.defer(() => line.close());
  return { port, line };
}

function addressesOf({ port, line }: Listener): object {
  return { listen: `127.0.0.1:${port}`, connect_address: `127.0.0.1:${line.port}` };
}

/** Patroni and the PostgreSQL server that it manages, as a member of the cluster `pg`. */
export class PatroniMember {
  readonly name: string;
  readonly #sandbox: Sandbox;
  readonly #directory: string;
  readonly #api: Listener;
  readonly #sql: Listener;
  #patroni: Program;

  private constructor(sandbox: Sandbox, options: MemberOptions, { api, sql }: { api: Listener; sql: Listener }) {
    this.name = options.name;
    this.#sandbox = sandbox;
    this.#directory = join(sandbox.directory, options.name);
    this.#api = api;
    this.#sql = sql;
    mkdirSync(this.#directory);
    writeFileSync(join(this.#directory, 'patroni.yml'), JSON.stringify(this.#configuration(options)));
    this.#patroni = this.#spawn();
  }

  static async start(sandbox: Sandbox, options: MemberOptions): Promise<PatroniMember> {
    return new PatroniMember(sandbox, options, { api: await listener(sandbox), sql: await listener(sandbox) });
  }

  /** Patroni's log since its last start. */
  get log(): string {
    return this.#patroni.stderr;
  }

  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    await this.#patroni.until(
      `${this.name} ${what}`,
      async () => (await condition()) || pause(pollMs).then(() => false),
      120_000,
    );
  }

  /** Waits until Patroni holds the leader key and PostgreSQL accepts writes. */
  async becomesPrimary(): Promise<void> {
    await this.until(
      'to become the primary',
      async () => (await bodyOf(`http://127.0.0.1:${this.#api.port}/primary`)) !== null && this.isWritable(),
    );
  }

  async becomesReplica(): Promise<void> {
    await this.until('to become a replica', () => this.log.includes('following a leader'));
  }

  /** Waits until the table exists here. */
  async hasTable(table: string): Promise<void> {
    await this.until(`to have the table ${table}`, async () => (await this.#query(`table ${table}`)) !== null);
  }

  async createTable(table: string): Promise<void> {
    if ((await this.#query(`create table ${table} ()`)) === null)
      throw new Error(`${this.name} refused a write\n${this.log}`);
  }

  /** Queries PostgreSQL directly, regardless of the role that Patroni reports. */
  async isWritable(): Promise<boolean> {
    return (await this.#query('select pg_is_in_recovery()')) === 'f\n';
  }

  /** A planned stop, which releases the leader key. */
  async stop(): Promise<void> {
    this.#patroni.signal('SIGTERM');
    await this.#patroni.ended;
  }

  /** Stops or continues Patroni's process. PostgreSQL keeps running. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#patroni.signal(signal);
  }

  /** Other members cannot reach Patroni's API or PostgreSQL until {@link heal}. */
  cut(): void {
    for (const { line } of [this.#api, this.#sql]) line.cut();
  }

  heal(): void {
    for (const { line } of [this.#api, this.#sql]) line.heal();
  }

  restart(): void {
    this.#patroni = this.#spawn();
  }

  /** Ends Patroni and PostgreSQL at once, so the leader key stays until it expires. */
  crash(): Promise<void> {
    return this.#patroni.kill();
  }

  #spawn(): Program {
    const command = [...asOrdinaryUser, programPath('patroni'), 'patroni.yml'];
    return this.#sandbox.start(command, { cwd: this.#directory, onKill: () => this.#quitPostgres() });
  }

  /** PostgreSQL leaves Patroni's process group. SIGQUIT ends all of its processes without a checkpoint. */
  #quitPostgres(): void {
    const pidFile = join(this.#directory, 'data', 'postmaster.pid');
    const pid = existsSync(pidFile) ? Number.parseInt(readFileSync(pidFile, 'utf8'), 10) : 0;
    if (pid > 0) signalIfAlive(pid, 'SIGQUIT');
  }

  /** Resolves to null if the statement fails. */
  async #query(sql: string): Promise<string | null> {
    const connection = `host=127.0.0.1 port=${this.#sql.port} user=postgres`;
    const { code, stdout } = await this.#sandbox.start([join(postgresDirectory, 'psql'), '-XAt', '-c', sql, connection])
      .ended;
    return code === 0 ? stdout : null;
  }

  #configuration({ name, protocol, endpoints }: MemberOptions): object {
    return {
      name,
      scope: 'pg',
      ...(protocol === 'etcd' ? { etcd3: { hosts: endpoints } } : { consul: { host: endpoints[0] } }),
      restapi: addressesOf(this.#api),
      bootstrap: {
        dcs: { ttl: leaderTtlSeconds, loop_wait: 2, retry_timeout: 5 },
        initdb: ['no-sync', { auth: 'trust' }],
      },
      postgresql: {
        ...addressesOf(this.#sql),
        bin_dir: postgresDirectory,
        data_dir: join(this.#directory, 'data'),
        authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
        basebackup: ['no-sync', { checkpoint: 'fast' }],
        parameters: { fsync: 'off', shared_buffers: '16MB', unix_socket_directories: '' },
      },
      watchdog: { mode: 'off' },
    };
  }
}
