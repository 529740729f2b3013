import type { EncryptedValue } from '@skerry/config';
import { sopsTypeOf } from '@skerry/protocol';
import { CliError } from '../base/exit-code.ts';
import { runFilter, runHook, type HookOptions, type OutputPolicy } from './hooks.ts';

export interface SopsOptions extends Pick<HookOptions, 'env'>, Pick<OutputPolicy, 'onOutput'> {
  /** The time limit of each run. */
  readonly timeoutMs: number;
}

/** What the exit codes of `sops` mean, because its output is usually discarded. */
const meanings: Readonly<Record<string, string>> = {
  1: 'it is not a valid SOPS file',
  2: 'it is not a valid SOPS file',
  24: 'its metadata is damaged',
  25: 'one of its values is damaged or not encrypted',
  51: 'it was changed after it was encrypted',
  128: 'this instance has no usable key for any of the recipients',
};

/** Throws unless the program is installed. It is not run, because `sops --version` contacts the internet. */
export async function requireSops({ env }: Pick<HookOptions, 'env'>): Promise<void> {
  await runHook('test -x "$(command -v sops)"', { name: 'sops', env }).catch(() => {
    throw new CliError('--sops needs the program sops, which is not on the PATH; install it from https://getsops.io');
  });
}

/** The file reaches `sops` through a pipe, so neither its name nor its plaintext is exposed to a shell or a temporary file. */
export function decryptSops(
  ciphertext: Uint8Array,
  { name, signal }: EncryptedValue,
  { env, timeoutMs, onOutput }: SopsOptions,
): Promise<Uint8Array> {
  const type = sopsTypeOf(name);
  const command = `sops --decrypt --input-type ${type} --output-type ${type} /dev/stdin`;
  const output = { isQuoted: false, onOutput };
  return runFilter(command, ciphertext, { name: 'sops', env, timeoutMs, signal, output }).catch((error: Error) => {
    const meaning = meanings[/exited with (\d+)$/.exec(error.message)?.[1] ?? ''];
    throw meaning === undefined ? error : new Error(`${error.message} (${meaning})`);
  });
}
