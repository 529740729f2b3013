import { spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { greets, natsProgram } from '../../support/harness/nats-broker.ts';
import { spawnChild } from '../../support/harness/spawn.ts';
import { until } from '../../support/harness/until.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { freePorts } from '../../support/ports.ts';

export { hasNatsServer } from '../../support/harness/nats-broker.ts';

/** `handshake_first` exists since 2.10. */
export const hasHandshakeFirst: boolean =
  natsProgram !== undefined && !/v2\.\d\./.test(spawnSync(natsProgram, ['--version'], { encoding: 'utf8' }).stdout);

export const samples: string = join(import.meta.dirname, '..', '..', '..', 'infra', 'nats');

export interface NatsServerOptions {
  /** A file of `infra/nats`, or the text of a configuration; both may use the environment. */
  readonly config: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly name?: string;
  /** The default is a free port. */
  readonly port?: number;
}

const running = new Set<NatsServer>();

/** A real nats-server with its own ports and directory, which it keeps across restarts. */
export class NatsServer {
  readonly port: number;
  readonly folder: string;
  readonly #options: NatsServerOptions;
  #running: { readonly child: ChildProcess } | null = null;
  #complaint = '';

  private constructor(options: NatsServerOptions, port: number) {
    this.#options = options;
    this.port = port;
    this.folder = createTestDirectory('nats');
  }

  static async start(options: NatsServerOptions): Promise<NatsServer> {
    const server = await NatsServer.prepare(options);
    await server.start();
    return server;
  }

  /** With its port, not started yet. */
  static async prepare(options: NatsServerOptions): Promise<NatsServer> {
    const [port = 0] = options.port === undefined ? await freePorts(1) : [options.port];
    const server = new NatsServer(options, port);
    running.add(server);
    return server;
  }

  get url(): string {
    return `nats://127.0.0.1:${this.port}`;
  }

  get log(): string {
    return readFileSync(join(this.folder, 'log'), 'utf8');
  }

  async start(): Promise<void> {
    if (natsProgram === undefined) throw new Error('there is no nats-server');
    const { config, env = {}, name = 'nats' } = this.#options;
    let file = join(samples, config);
    if (!config.endsWith('.conf')) writeFileSync((file = join(this.folder, 'nats.conf')), config);
    const child = spawnChild([natsProgram, '-c', file, '-l', join(this.folder, 'log')], {
      stdio: ['ignore', 'ignore', 'pipe'],
      env: {
        ...process.env,
        NATS_NAME: name,
        NATS_PORT: String(this.port),
        NATS_STORE: `"${join(this.folder, 'store')}"`,
        ...env,
      },
    });
    this.#complaint = '';
    child.stderr?.on('data', (data) => (this.#complaint += String(data)));
    this.#running = { child };
    const sign = config.includes('handshake_first') ? 'connect' : 'data';
    await until('nats-server to greet', () => {
      if (child.exitCode !== null) throw new Error(this.#obituary());
      return greets(this.port, sign);
    });
  }

  /** SIGKILL unless told. Fails if it had died by itself. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (this.#running === null) return;
    const { child } = this.#running;
    this.#running = null;
    if (child.exitCode !== null || child.signalCode !== null) throw new Error(this.#obituary());
    const exit = once(child, 'exit');
    child.kill(signal);
    await exit;
  }

  #obituary(): string {
    return `nats-server ended by itself: ${this.#complaint.slice(0, 2000)}\n${this.log}`;
  }

  pause(): void {
    this.#running?.child.kill('SIGSTOP');
  }

  /** Makes the server read its configuration again. */
  reload(): void {
    this.#running?.child.kill('SIGHUP');
  }

  resume(): void {
    this.#running?.child.kill('SIGCONT');
  }

  /** A file beside a configuration that is given as text, which may include it. */
  write(name: string, text: string): void {
    writeFileSync(join(this.folder, name), text);
  }

  /** Everything that JetStream stored is gone. */
  wipe(): void {
    removeTestDirectory(join(this.folder, 'store'));
  }

  /** What a crash would leave of the store at this moment, without what is not on its way to the disk yet. */
  saveStore(): void {
    cpSync(join(this.folder, 'store'), join(this.folder, 'saved'), { recursive: true });
  }

  restoreStore(): void {
    this.wipe();
    cpSync(join(this.folder, 'saved'), join(this.folder, 'store'), { recursive: true });
  }

  async remove(): Promise<void> {
    running.delete(this);
    try {
      await this.kill();
    } finally {
      removeTestDirectory(this.folder);
    }
  }
}

export async function removeServers(): Promise<void> {
  for (const server of running) await server.remove();
}
