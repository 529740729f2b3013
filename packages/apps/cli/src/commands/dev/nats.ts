import { accessSync, constants, mkdirSync, statSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { CliError } from '@skerry/processes';
import type { DevState } from '../../shared/cluster/dev-state.ts';
import { natsPort, type DevOptions } from './layout.ts';
import { NodeProcess } from './node-process.ts';
import { logTail } from './readiness.ts';

const program = 'nats-server';

/** Debian installs `nats-server` in a directory that is not on every user's PATH. */
const foldersBesidePath = ['/usr/sbin', '/usr/local/sbin'];

/**
 * Finds `nats-server`: at `SKERRY_NATS_SERVER`, else on PATH, else in the system directories. Throws {@link CliError}
 * if it is not found.
 */
export function findNatsServer(
  env: Readonly<Record<string, string | undefined>>,
  besidePath: readonly string[] = foldersBesidePath,
): string {
  const named = env['SKERRY_NATS_SERVER'];
  const folders = [...(env['PATH'] ?? '').split(delimiter).filter((folder) => folder !== ''), ...besidePath];
  const candidates = named === undefined ? folders.map((folder) => join(folder, program)) : [named];
  const found = candidates.find(isProgram);
  if (found !== undefined) return found;
  throw new CliError(
    named === undefined
      ? `--link nats needs ${program}, which is not on PATH: install it (Debian, Ubuntu: apt-get install ${program}; ` +
          'macOS: brew install nats-server) or use --link direct'
      : `SKERRY_NATS_SERVER is set to ${named}, which is not an executable file`,
  );
}

function isProgram(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}

/** One NATS server with JetStream, shared by all regions of a dev cluster. */
export class DevNats {
  readonly url: string;
  readonly port: number;
  readonly #storeDir: string;
  readonly #logFile: string;
  readonly #process: NodeProcess;

  constructor(options: DevOptions, command: string, onCrash: (text: string) => void) {
    this.port = natsPort(options);
    this.url = `nats://127.0.0.1:${this.port}`;
    const dataDir = resolve(options.dataDir);
    this.#storeDir = join(dataDir, 'nats');
    this.#logFile = join(dataDir, 'nats.log');
    this.#process = new NodeProcess({
      name: program,
      command,
      args: ['--addr', '127.0.0.1', '--port', String(this.port), '--jetstream', '--store_dir', this.#storeDir],
      logFile: this.#logFile,
      onExit: ({ expected }) => {
        if (!expected) onCrash(`${program} exited; its log is ${this.#logFile}\n`);
      },
    });
  }

  start(): void {
    mkdirSync(this.#storeDir, { recursive: true, mode: 0o700 });
    this.#process.start();
  }

  stop(graceMs: number): Promise<void> {
    return this.#process.stop(graceMs);
  }

  /** Throws if the server has exited unexpectedly. */
  requireRunning(): void {
    if (this.#process.state !== 'crashed') return;
    throw new CliError(`${program} exited during startup.\nLast lines of ${this.#logFile}:\n${logTail(this.#logFile)}`);
  }

  describe(): NonNullable<DevState['nats']> {
    return { url: this.url, pid: this.#process.pid, storeDir: this.#storeDir, log: this.#logFile };
  }
}
