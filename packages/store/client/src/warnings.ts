/* Where the client's warnings go: to the application's `onWarning`, or else to the process or a browser's console. */

export type Warn = (message: string) => void;

export const warnOfPlaintext: Warn = (message) => warnProcess(message, 'SKERRY_PLAINTEXT_ADDRESS');
export const warnOfLoss: Warn = (message) => warnProcess(message, 'SKERRY_WRITES_LOST');

export const lossWarning: string =
  'Writes that this session made or read were lost, because their region was evicted or rebuilt. The session continues without them.';

function warnProcess(message: string, code: string): void {
  const { process } = globalThis as { readonly process?: { emitWarning?(message: string, options: object): void } };
  if (process?.emitWarning === undefined) console.warn(`SkerryWarning: ${message}`);
  else process.emitWarning(message, { type: 'SkerryWarning', code });
}
