// Companions are small shell processes that run alongside the agent's commands. They outlive the agent, so that they
// can kill a command or drain its output after the agent has died.
import { spawn, type ChildProcess, type IOType } from 'node:child_process';
import type { Socket } from 'node:net';

/** Starts to supervise a command's process group. The caller calls the returned function when the shell has exited. */
export type Guard = (group: number) => () => Promise<void> | void;

/** Finds the standard utilities even if the agent was started without a `PATH`. */
export function utilityPath(): string {
  return [process.env['PATH'], '/usr/bin', '/bin'].filter(Boolean).join(':');
}

/** Starts a script in its own session, where signals to the agent's group or to a command's group do not reach it. */
export function startCompanion(
  script: string,
  stdio: readonly (IOType | number)[],
  variables: Readonly<Record<string, string>> = {},
): ChildProcess {
  const env = { ...variables, PATH: utilityPath() };
  const child = spawn('/bin/sh', ['-c', script], { env, cwd: '/', detached: true, stdio: [...stdio] });
  // Callers recognize a companion that could not start by its missing `pid`.
  child.on('error', () => {});
  child.stdin?.on('error', () => {});
  return child;
}

/**
 * Starts a relay: a process that copies its input to the agent, and discards the input once the agent stops reading. A
 * daemon that inherits the relay's input can therefore always write to it. The relay exits when the last writer has
 * closed the input.
 */
export function startRelay(): ChildProcess {
  const relay = startCompanion('cat; exec cat >/dev/null', ['pipe', 'pipe', 'ignore']);
  relay.unref();
  return relay;
}

/** Each line of input lists the running groups. The input ends when the agent exits, for whatever reason. */
const killerScript = `
while read -r line; do groups=$line; done
for group in $groups; do kill -s KILL -- "-$group"; done`;

const runningGroups = new Set<number>();
/** All commands share this process, because a health command runs every second. */
let killer: ChildProcess | null = null;

/** Kills the group if the agent dies first. Nothing else would end a check or a health command that hangs. */
export const killWithAgent: Guard = (group) => {
  runningGroups.add(group);
  announceGroups();
  return () => {
    runningGroups.delete(group);
    announceGroups();
  };
};

function announceGroups(): void {
  if (killer?.pid === undefined || killer.exitCode !== null || killer.signalCode !== null) {
    killer = startCompanion(killerScript, ['pipe', 'ignore', 'ignore']);
    killer.unref();
    (killer.stdin as Socket | null | undefined)?.unref();
  }
  killer.stdin?.write(`${[...runningGroups].join(' ')}\n`);
}
