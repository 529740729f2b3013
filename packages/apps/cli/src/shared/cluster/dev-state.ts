import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CertificateFiles } from '@skerry/sockets';
import { CliError } from '@skerry/processes';

export type NodeState = 'running' | 'paused' | 'stopped' | 'crashed';

/**
 * The state of a running dev cluster, which other `skerry` commands read from `<data>/dev.json`. Only its owner can
 * read the file.
 */
export interface DevState {
  readonly format: 1;
  /** The supervisor's process ID. */
  readonly pid: number;
  /** The supervisor's start time, if known. See {@link processStartTime}. */
  readonly born?: string;
  /** The supervisor's control URL, and the bearer token that it requires. */
  readonly control: { readonly url: string; readonly token: string };
  /** The CA to trust and the client certificate to present when calling the nodes. Absent if they do not use TLS. */
  readonly tls?: CertificateFiles;
  /** The number of replicas of each partition. If absent, every node of the region has one. */
  readonly replication?: number;
  readonly regions: readonly {
    readonly name: string;
    readonly nodes: readonly DevNodeState[];
  }[];
  /** The NATS server that carries changes between regions. Absent if the cluster does not use NATS. */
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
  /** Set if the node was added while the cluster was running. Such a node can be removed again. */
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

/**
 * Reads the state file, whether or not its cluster is still running. Returns null if the file is missing or invalid.
 */
export function readDevState(dataDir: string): DevState | null {
  try {
    const state = JSON.parse(readFileSync(stateFile(dataDir), 'utf8')) as DevState;
    return state.format === 1 ? state : null;
  } catch {
    return null;
  }
}

/** Reads the state file, and returns null unless its supervisor is running. */
export function readRunningDevState(dataDir: string): DevState | null {
  const state = readDevState(dataDir);
  return state !== null && isRunning(state) ? state : null;
}

/**
 * Reads the state file, and throws unless its supervisor is running. `more` is appended to the error to suggest an
 * alternative.
 */
export function requireRunningDevState(dataDir: string, more = ''): DevState {
  const state = readDevState(dataDir);
  if (state !== null && isRunning(state)) return state;
  const hint = state === null ? 'start one with: skerry dev' : 'the previous one has stopped';
  throw new CliError(`no dev cluster is running in ${dataDir}; ${hint}${more}`);
}

/**
 * Also compares the start time, because a killed supervisor leaves its file behind and its process ID may be reused,
 * such as after a reboot.
 */
export function isRunning({ pid, born }: DevState): boolean {
  return isAlive(pid) && (born === undefined || born === (processStartTime(pid) ?? born));
}

/**
 * Returns the start time of a process from Linux's `/proc`, in clock ticks since boot, or null if it is unavailable.
 */
export function processStartTime(pid: number): string | null {
  try {
    // The command name is in parentheses and may contain any character, including spaces.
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
