import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { contentOrNull } from '../../../packages/delivery/agent/src/disk.ts';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { checkoutRoot, startAgent, type CliOptions } from '../../support/harness/cli.ts';
import type { Program } from '../../support/harness/program.ts';
import { endProcessesIn } from '../../support/leftover-processes.ts';
import { hasPython, python } from './restarting-server.ts';

export const canProbe: boolean = process.platform === 'linux' && hasPython;
export const probe: readonly string[] = [
  python,
  '-S',
  join(checkoutRoot, 'test/integration/agent/applications/probe.py'),
];
/** These lines of 1 KB are more than a pipe or a socket holds, together with the buffers of its reader. */
export const floodLines = 2_000;

/** A directory in which agents follow a prefix that has the key `flag`. */
export class ProbeHost {
  readonly root: string = temporaryDirectory();
  readonly #db: Client;
  readonly #endpoint: string;
  readonly #prefix: string;

  constructor(db: Client, endpoint: string, prefix: string) {
    this.#db = db;
    this.#endpoint = endpoint;
    this.#prefix = prefix;
  }

  /** Stores the key, and starts an agent. */
  async start(flags: readonly string[], options: CliOptions = {}): Promise<Program> {
    await this.#db.set(`${this.#prefix}flag`, 'first');
    return this.run(flags, options);
  }

  run(flags: readonly string[], options: CliOptions = {}): Program {
    const usual = `--prefix ${this.#prefix} --endpoint ${this.#endpoint} --dir files --timeout 5m --min-healthy 0`;
    const onKill = (): void => void endProcessesIn(this.root);
    return killedAtEnd(startAgent([...usual.split(' '), ...flags], { ...options, cwd: this.root, onKill }));
  }

  /** Starts an agent whose command fills the log, and waits until two hotfixes have arrived nevertheless. */
  async startWithStalledLog(redirection = ''): Promise<Program> {
    // A paused stream of Node.js still reads until its buffer is full, which would later make room in the socket.
    const wrapper = ['sh', '-c', `printf '%70000s\\n' '' >&2; exec "$@" ${redirection}`, 'sh'];
    const agent = await this.start(['--reload', 'cp files/flag loaded', '--', ...probe, `${floodLines}`], { wrapper });
    agent.child.stderr?.pause();
    await agent.until('a full log', () => existsSync(join(this.root, 'full')));
    for (const value of ['second', 'third']) {
      await this.#db.set(`${this.#prefix}flag`, value);
      await agent.until(`the value ${value}`, () => contentOrNull(join(this.root, 'loaded'))?.toString() === value);
    }
    return agent;
  }
}

/** The first line of the probe's output. */
export async function inheritedBy(program: Program): Promise<{ readonly env: object; readonly descriptors: object }> {
  return JSON.parse(await program.until('the first line', () => /^.*\n/.exec(program.stdout)?.[0])) as {
    readonly env: object;
    readonly descriptors: object;
  };
}

/** The numbers of the probe's whole lines in a log. */
export function floodIn(log: string): number[] {
  return Array.from(log.matchAll(/^line (\d+) x{1000}$/gm), ([, number]) => Number(number));
}
