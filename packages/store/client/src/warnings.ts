/* Where the client's warnings go: to the application's `onWarning`, or else to the process or a browser's console. */

export type Warn = (message: string) => void;

export const warnOfUnknownOption: Warn = (message) => warnProcess(message, 'SKERRY_UNKNOWN_OPTION');
export const warnOfPlaintext: Warn = (message) => warnProcess(message, 'SKERRY_PLAINTEXT_ADDRESS');

export function warningListener(onWarning: Warn | undefined, fallback: Warn): Warn {
  return typeof onWarning === 'function' ? onWarning : fallback;
}

function warnProcess(message: string, code: string): void {
  const { process } = globalThis as { readonly process?: { emitWarning?(message: string, options: object): void } };
  if (process?.emitWarning === undefined) console.warn(`SkerryWarning: ${message}`);
  else process.emitWarning(message, { type: 'SkerryWarning', code });
}
