import { constants } from 'node:os';

/** What the agent does with each signal that it can handle for its command. */
export interface SignalRoles {
  /** These stop the agent, which stops the command with its stop signal. */
  readonly stopping: readonly NodeJS.Signals[];
  readonly forwarded: readonly NodeJS.Signals[];
}

/** No process can handle the first two. The kernel raises the others for the agent's own children, writes and faults. */
const unavailable = numbersOf([
  'SIGKILL',
  'SIGSTOP',
  'SIGCHLD',
  'SIGPIPE',
  'SIGXFSZ',
  'SIGSEGV',
  'SIGBUS',
  'SIGFPE',
  'SIGILL',
  'SIGTRAP',
  'SIGSYS',
]);
/** These are forwarded even if they are the stop signal. */
const alwaysForwarded = numbersOf(['SIGHUP', 'SIGUSR1', 'SIGUSR2']);

/** Signals are compared by number, because some have two names, such as SIGABRT and SIGIOT. */
function numbersOf(signals: readonly NodeJS.Signals[]): ReadonlySet<number> {
  return new Set(signals.map((signal) => constants.signals[signal]));
}

function stopNumbersOf(stopSignal: NodeJS.Signals): ReadonlySet<number> {
  return numbersOf(['SIGTERM', 'SIGINT', 'SIGQUIT', stopSignal]);
}

export function signalRolesOf(stopSignal: NodeJS.Signals): SignalRoles {
  const stops = stopNumbersOf(stopSignal);
  const roles = { stopping: [] as NodeJS.Signals[], forwarded: [] as NodeJS.Signals[] };
  const seen = new Set(unavailable);
  for (const [name, number] of Object.entries(constants.signals) as [NodeJS.Signals, number][]) {
    if (!seen.has(number))
      roles[stops.has(number) && !alwaysForwarded.has(number) ? 'stopping' : 'forwarded'].push(name);
    seen.add(number);
  }
  return roles;
}

export function signalWarnings(stopSignal: NodeJS.Signals): string[] {
  if (!unavailable.has(constants.signals[stopSignal])) return [];
  return [`the agent cannot handle ${stopSignal} for its command; send SIGTERM to the agent to stop both`];
}

/** Whether a command with this exit status has only obeyed a signal to stop, which supervisors do not count as a failure. */
export function isCleanStop(status: number, stopSignal: NodeJS.Signals): boolean {
  return status === 0 || stopNumbersOf(stopSignal).has(status - 128);
}
