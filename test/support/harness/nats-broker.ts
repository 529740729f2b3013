import { spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { removeTestDirectory } from '../directories.mjs';
import { freePorts } from '../ports.ts';
import { checkoutRoot } from './cli.ts';
import { spawnChild } from './spawn.ts';
import { until } from './until.ts';

/** `SKERRY_NATS_SERVER` names another build than the one on the path (Debian puts it into /usr/sbin). */
export const natsProgram: string | undefined = [
  process.env['SKERRY_NATS_SERVER'] ?? 'nats-server',
  '/usr/sbin/nats-server',
].find((candidate) => spawnSync(candidate, ['--version']).status === 0);

export const hasNatsServer: boolean = natsProgram !== undefined;

const singleServerConfig = join(checkoutRoot, 'infra', 'nats', 'single.conf');

/** One nats-server with JetStream. With the default configuration, all regions share it. */
export class NatsBroker {
  readonly url: string;
  readonly #folder: string;
  readonly #port: number;
  readonly #config: string;
  #child: ChildProcess | null = null;

  private constructor(folder: string, port: number, config: string) {
    this.#config = config;
    this.#folder = folder;
    this.#port = port;
    this.url = `nats://127.0.0.1:${port}`;
  }

  static async start(folder: string, config: string = singleServerConfig): Promise<NatsBroker> {
    const [port = 0] = await freePorts(1);
    const broker = new NatsBroker(folder, port, config);
    await broker.start();
    return broker;
  }

  async start(): Promise<void> {
    if (natsProgram === undefined) throw new Error('there is no nats-server');
    this.#child = spawnChild([natsProgram, '-c', this.#config, '-l', join(this.#folder, 'nats.log')], {
      stdio: 'ignore',
      env: {
        ...process.env,
        NATS_NAME: 'faults',
        NATS_PORT: String(this.#port),
        NATS_STORE: `"${this.#store}"`,
      },
    });
    await until('nats-server to greet', () => greets(this.#port));
  }

  pause(): void {
    this.#child?.kill('SIGSTOP');
  }

  resume(): void {
    this.#child?.kill('SIGCONT');
  }

  /** SIGKILL. */
  async stop(): Promise<void> {
    const child = this.#child;
    if (child === null || child.exitCode !== null || child.signalCode !== null) return;
    const exit = once(child, 'exit');
    child.kill('SIGKILL');
    await exit;
  }

  /** All streams and consumers are gone. It must be stopped. */
  wipe(): void {
    removeTestDirectory(this.#store);
  }

  get #store(): string {
    return join(this.#folder, 'nats');
  }
}

/** Whether a NATS server listens. It sends data first, unless it waits for a TLS handshake. */
export function greets(port: number, sign: 'connect' | 'data' = 'data'): Promise<boolean> {
  return new Promise((resolve) => {
    // Give up on a slow connection, so that the caller retries.
    const socket = connect(port, '127.0.0.1').setTimeout(1_000, () => socket.destroy());
    socket.once(sign, () => {
      resolve(true);
      socket.destroy();
    });
    socket.on('error', () => {});
    socket.once('close', () => resolve(false));
  });
}
