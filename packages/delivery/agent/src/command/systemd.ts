import { existsSync } from 'node:fs';
import type { Environment } from './environment.ts';

/* Extends systemd's protocols for sockets and watchdogs from the agent to its command. */

/** A program with its arguments and its environment. */
export interface Invocation {
  readonly words: readonly string[];
  readonly env: Environment;
}

/** A process ignores its sockets and its watchdog unless these variables have its own ID. */
const pidVariables = ['LISTEN_PID', 'WATCHDOG_PID'];
const firstSocket = 3;
/** A shell sets these for itself. */
const shellVariables = ['PWD', 'OLDPWD', 'SHLVL'];

function addressedToAgent(env: Environment, names: readonly string[] = pidVariables): string[] {
  return names.filter((name) => env[name] === String(process.pid));
}

/**
 * Gives the variables that name the agent's process the ID of the command. Only the new process knows that ID in time,
 * so a shell sets them, and then replaces itself with the command. Without such variables, no shell is involved.
 */
export function readdress({ words, env }: Invocation): Invocation & { readonly warnings: readonly string[] } {
  const names = addressedToAgent(env);
  if (names.length === 0) return { words, env, warnings: [] };
  if (!existsSync('/bin/sh'))
    return {
      words,
      env,
      warnings: [`the command will ignore ${names.join(' and ')}, because setting it needs /bin/sh`],
    };
  // Unlike dash, bash keeps variables with names such as `app.mode`. Its flags keep it from reading any startup file.
  const unusual = Object.keys(env).filter((name) => !/^[A-Za-z_]\w*$/.test(name));
  const usesBash = unusual.length > 0 && existsSync('/bin/bash');
  const shell = usesBash ? ['/bin/bash', '--norc', '-p'] : ['/bin/sh'];
  const script = [
    // LISTEN_PIDFDID is a second ID of the agent's process, which is optional.
    `unset LISTEN_PIDFDID ${shellVariables.filter((name) => env[name] === undefined).join(' ')}`,
    ...addressedToAgent(env, [...pidVariables, 'SYSTEMD_EXEC_PID']).map((name) => `${name}=$$`),
    'exec "$@"',
  ].join('; ');
  const loss = `/bin/sh sets ${names.join(' and ')} for the command, and may drop ${unusual.join(', ')}; install /bin/bash`;
  return {
    words: [...shell, '-c', script, 'skerry', ...words],
    env,
    warnings: usesBash || unusual.length === 0 ? [] : [loss],
  };
}

/** `descriptors` are those that the command gets in addition to its standard streams. */
export function systemdWarnings(env: Environment, descriptors: readonly number[]): string[] {
  const notify =
    'the command is not the main process, so systemd accepts its messages to NOTIFY_SOCKET only with NotifyAccess=all';
  return [socketWarning(env, descriptors), env['NOTIFY_SOCKET'] ? notify : null].filter((one) => one !== null);
}

function socketWarning(
  { LISTEN_PID: pid, LISTEN_FDS: count }: Environment,
  descriptors: readonly number[],
): string | null {
  if (!(Number(count) > 0)) return null;
  if (pid !== undefined && pid !== String(process.pid))
    return `the command will ignore the sockets of LISTEN_FDS, because LISTEN_PID is not the agent's process ${process.pid}; let a wrapper start the agent with exec`;
  let missing = firstSocket;
  while (descriptors.includes(missing)) missing++;
  if (missing >= firstSocket + Number(count)) return null;
  return `cannot pass descriptor ${missing} of LISTEN_FDS to the command; let the command open that socket or file itself`;
}
