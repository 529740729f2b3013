import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { checkoutRoot, startAgent, type CliOptions } from '../../support/harness/cli.ts';
import type { Program } from '../../support/harness/program.ts';
import { endProcessesIn } from '../../support/leftover-processes.ts';

/** The interpreter itself, because `python3` on the path may be a shell script. It is empty without Python. */
export const python: string =
  spawnSync('python3', ['-c', 'import sys; print(sys.executable)']).stdout?.toString().trim() ?? '';
export const hasPython: boolean = python !== '';

/** A line that `applications/restarting.py` has written. */
export interface ServerRecord {
  readonly name: string;
  /** The server accepts requests from `up` until `down`. */
  readonly event: 'begin' | 'up' | 'down' | 'signal' | 'descendant';
  readonly pid: number;
  readonly env: Readonly<Record<string, string>>;
  readonly signal?: string;
}

/** The records of all servers that share the file, in the order of their writes. */
export function readRecords(path: string): ServerRecord[] {
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
  return lines.map((line) => JSON.parse(line) as ServerRecord);
}

/** A directory in which successive agents run the Python server as their command. */
export class RestartingServer {
  readonly name: string;
  readonly port: number;
  readonly root: string = temporaryDirectory();
  readonly #recordsPath: string;

  constructor(name: string, port: number, recordsPath?: string) {
    this.name = name;
    this.port = port;
    this.#recordsPath = recordsPath ?? join(this.root, 'records');
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  startAgent(flags: readonly string[], options: CliOptions): Program {
    const script = join(checkoutRoot, 'test/integration/agent/applications/restarting.py');
    const command = [python, '-S', script, this.name, String(this.port), this.#recordsPath];
    const own = ['--instance', this.name, '--dir', 'files', '--layout', 'volume', '--health', `${this.url}/healthz`];
    // The command survives a killed agent, and would keep the agent's output open.
    const onKill = (): void => void endProcessesIn(this.root);
    return killedAtEnd(startAgent([...own, ...flags, '--', ...command], { ...options, cwd: this.root, onKill }));
  }

  records(event: ServerRecord['event']): ServerRecord[] {
    return readRecords(this.#recordsPath).filter((one) => one.name === this.name && one.event === event);
  }
}

/** Whether the agent's latest status is healthy on stored values, and its command has started. */
export function isSettled(agent: Program): boolean {
  const lines = agent.stderr.match(/(?<=^\S+ )(?:no version|stored version|candidate|st\w+ the command).*/gm);
  return /^stored version [^:]*: healthy$/.test(lines?.at(-1) ?? '');
}
