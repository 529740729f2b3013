/* Where the client's warnings go: to the application's `onWarning`, or else to the process or a browser's console. */

export type Warn = (message: string) => void;

export const warnOfUnknownOption: Warn = (message) => warnProcess(message, 'SKERRY_UNKNOWN_OPTION');
const warnOfIgnoredTimeout: Warn = (message) => warnProcess(message, 'SKERRY_IGNORED_TIMEOUT');
export const warnOfPlaintext: Warn = (message) => warnProcess(message, 'SKERRY_PLAINTEXT_ADDRESS');

export function warningListener(onWarning: Warn | undefined, fallback: Warn): Warn {
  return typeof onWarning === 'function' ? onWarning : fallback;
}

/** The problems that each listener has received. Clients share them, because an application may connect for each task. */
const reported = new WeakMap<Warn, Set<string>>();

export function problemsReportedTo(warn: Warn): Set<string> {
  const problems = reported.get(warn) ?? new Set();
  reported.set(warn, problems);
  return problems;
}

/** Returns a function that warns, once, of a call whose `timeoutMs` does nothing. */
export function ignoredTimeoutWarner(onWarning: Warn | undefined): () => void {
  const warn = warningListener(onWarning, warnOfIgnoredTimeout);
  const warned = problemsReportedTo(warn);
  const problem = 'A call ignores its option "timeoutMs", and waits indefinitely.';
  return () => {
    if (warned.has(problem)) return;
    warned.add(problem);
    warn(`${problem} Pass "timeoutMs" to connect() too, so that calls throw TIMEOUT, or add "blocking: false".`);
  };
}

function warnProcess(message: string, code: string): void {
  const { process } = globalThis as { readonly process?: { emitWarning?(message: string, options: object): void } };
  if (process?.emitWarning === undefined) console.warn(`SkerryWarning: ${message}`);
  else process.emitWarning(message, { type: 'SkerryWarning', code });
}
