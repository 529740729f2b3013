import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CertificateFiles } from '@skerry/sockets';
import { CliError } from '../exit-code.ts';
import type { NodeState } from './node-process.ts';

/** What a running dev cluster tells other terminals, in `<data>/dev.json`, readable by its owner only. */
export interface DevState {
  readonly format: 1;
  /** Of the supervisor. */
  readonly pid: number;
  /** When that process began, see {@link birthOf}; absent: not known. */
  readonly born?: string;
  /** Where the supervisor takes orders, and the secret that they must carry. */
  readonly control: { readonly url: string; readonly token: string };
  /** Whom to believe, and what to show, to call the nodes; absent: they speak no TLS. */
  readonly tls?: CertificateFiles;
  /** Nodes that hold each partition; absent: all of the region. */
  readonly replication?: number;
  readonly regions: readonly {
    readonly name: string;
    readonly nodes: readonly DevNodeState[];
  }[];
  /** The NATS server that carries changes between regions; absent where there is none. */
  readonly nats?: {
    readonly url: string;
    readonly pid: number | null;
    readonly storeDir: string;
    readonly log: string;
  };
}

export interface DevNodeState {
  readonly name: string;
  readonly client: string;
  readonly admin: string;
  readonly state: NodeState;
  readonly pid: number | null;
  readonly log: string;
  /** It was added while the cluster ran, and can be removed again. */
  readonly added?: true;
}

function stateFile(dataDir: string): string {
  return join(dataDir, 'dev.json');
}

export function writeDevState(dataDir: string, state: DevState): void {
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  const file = stateFile(dataDir);
  writeFileSync(`${file}.tmp`, `${JSON.stringify(state, null, 2)}\n`, { mode: 0o600 });
  renameSync(`${file}.tmp`, file);
}

export function removeDevState(dataDir: string): void {
  rmSync(stateFile(dataDir), { force: true });
}

/** What stands in the file, whether its cluster still runs or not; null if there is none. */
export function readDevState(dataDir: string): DevState | null {
  try {
    const state = JSON.parse(readFileSync(stateFile(dataDir), 'utf8')) as DevState;
    return state.format === 1 ? state : null;
  } catch {
    return null;
  }
}

/** The same, if the supervisor that wrote it is alive. */
export function readRunningDevState(dataDir: string): DevState | null {
  const state = readDevState(dataDir);
  return state !== null && isRunning(state) ? state : null;
}

/** The same; throws if there is none, and says whether there was. `more`: what to do instead. */
export function requireRunningDevState(dataDir: string, more = ''): DevState {
  const state = readDevState(dataDir);
  if (state !== null && isRunning(state)) return state;
  const hint = state === null ? 'start one with: skerry dev' : 'the previous one has stopped';
  throw new CliError(`no dev cluster is running in ${dataDir}; ${hint}${more}`);
}

/** A killed supervisor leaves its file behind, and after a restart of the machine its process id is soon somebody else's. */
export function isRunning({ pid, born }: DevState): boolean {
  return isAlive(pid) && (born === undefined || born === (birthOf(pid) ?? born));
}

/** Ticks from the start of the machine to that of the process, as Linux tells them; null: not known here. */
export function birthOf(pid: number): string | null {
  try {
    // The name of the program stands in parentheses and may hold anything, spaces too.
    const [, rest = ''] = /\) (.*)$/s.exec(readFileSync(`/proc/${pid}/stat`, 'utf8')) ?? [];
    return rest.split(' ')[19] ?? null;
  } catch {
    return null;
  }
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
