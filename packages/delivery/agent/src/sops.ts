import type { EncryptedValue } from '@skerry/config';
import { sopsTypeOf } from '@skerry/delivery-records';
import { CliError } from '@skerry/processes';
import { runFilter, runHook, type HookOptions, type OutputPolicy } from './hooks.ts';
import { keysThatSopsMisses } from './identity-file.ts';
import { findLiteralEscapes, hasAmbiguousEscapes, setLiteralEscapes } from './literal-escapes.ts';

export interface SopsOptions extends Pick<HookOptions, 'env'>, Pick<OutputPolicy, 'onOutput'> {
  /** The time limit of each run. */
  readonly timeoutMs: number;
}

const noKeyCode = '128';
const vaultRemark = '; it uses only a Vault that VAULT_ADDR or SOPS_HC_VAULT_ALLOWLIST names';

/** What the exit codes of `sops` mean, because its output is usually discarded. */
const meanings: Readonly<Record<string, string>> = {
  1: 'it is not a valid SOPS file',
  2: 'it is not a valid SOPS file',
  24: 'its metadata is damaged',
  25: 'one of its values is damaged or not encrypted',
  51: 'it was changed after it was encrypted',
  [noKeyCode]: 'this instance has no usable key for any of the recipients',
};

/** Throws unless the program is installed. It is not run, because `sops --version` contacts the internet by default. */
export async function requireSops({ env }: Pick<HookOptions, 'env'>): Promise<void> {
  await runHook('test -x "$(command -v sops)"', { name: 'sops', env }).catch(() => {
    throw new CliError('--sops needs the program sops, which is not on the PATH; install it from https://getsops.io');
  });
}

/** The file reaches `sops` through a pipe, so neither its name nor its plaintext is exposed to a shell or a temporary file. */
export async function decryptSops(
  ciphertext: Uint8Array,
  { name, signal }: EncryptedValue,
  { ageIdentity, timeoutMs, onOutput, ...options }: SopsOptions & { readonly ageIdentity: string | null },
): Promise<Uint8Array> {
  const type = sopsTypeOf(name);
  const env = withOwnVault(ageIdentity === null ? options.env : await withIdentity(options.env, ageIdentity));
  const output = { isQuoted: false, onOutput };
  const decryptAs = (outputType: string): Promise<Uint8Array> => {
    const command = `sops --decrypt --input-type ${type} --output-type ${outputType} /dev/stdin`;
    return runFilter(command, ciphertext, { name: 'sops', env, timeoutMs, signal, output });
  };
  try {
    const plaintext = await decryptAs(type);
    if (hasAmbiguousEscapes(name, plaintext))
      setLiteralEscapes(plaintext, findLiteralEscapes(plaintext, await decryptAs('json')));
    return plaintext;
  } catch (error) {
    const { message } = error as Error;
    const code = /exited with (\d+)$/.exec(message)?.[1] ?? '';
    const mayBeIdentity = code === noKeyCode && ageIdentity !== null;
    const meaning =
      (mayBeIdentity ? await (await import('./age.ts')).identityProblem(ageIdentity) : null) ??
      (code === noKeyCode && type === 'ini' ? await iniMismatch(ciphertext, { env, timeoutMs, signal }) : null) ??
      meanings[code];
    const namesVault = code === noKeyCode && Buffer.from(ciphertext).includes('vault_address');
    throw meaning === undefined ? error : new Error(`${message} (${meaning}${namesVault ? vaultRemark : ''})`);
  }
}

/** A file names its own Vault, so any writer could otherwise have the agent's Vault token sent to a server of its choice. */
function withOwnVault(env: SopsOptions['env']): SopsOptions['env'] {
  const allowed = env['SOPS_HC_VAULT_ALLOWLIST'] || env['VAULT_ADDR'] || 'none';
  // SOPS before 3.13 ignores the list, but its Vault client prefers this address to the file's. `none` is no URL, so no request is made.
  const only = allowed !== 'all' && !allowed.includes(',') && { VAULT_AGENT_ADDR: env['VAULT_AGENT_ADDR'] || allowed };
  return { ...env, SOPS_HC_VAULT_ALLOWLIST: allowed, ...only };
}

/**
 * SOPS 3.13.0 and 3.13.1 write the newlines in an INI file's metadata in triple quotes, and other releases write `\n`. Those two cannot
 * read the escapes, and report a missing key (getsops/sops#2188). Returns null unless that explains the failure.
 */
async function iniMismatch(
  ciphertext: Uint8Array,
  options: Pick<SopsOptions, 'env' | 'timeoutMs'> & Pick<EncryptedValue, 'signal'>,
): Promise<string | null> {
  if (!/^\w+_enc *= *-----BEGIN [A-Z ]+-----\\n/m.test(Buffer.from(ciphertext).toString('latin1'))) return null;
  const output = { isQuoted: false, onOutput: null };
  const printed = await runFilter('sops --disable-version-check --version', new Uint8Array(), {
    ...options,
    name: 'sops',
    output,
  }).catch(() => '');
  const release = /^sops (3\.13\.[01])\b/.exec(printed.toString())?.[1];
  if (release === undefined) return null;
  return (
    `SOPS ${release} cannot decrypt the INI files of other releases; ` +
    `install SOPS 3.13.2 or later on this instance, or encrypt the file with ${release}`
  );
}

/** Keys that `sops` would miss in the file reach it through its environment, so that no copy of them is written to a disk. */
async function withIdentity(env: SopsOptions['env'], path: string): Promise<SopsOptions['env']> {
  const keys = await keysThatSopsMisses(path);
  const missed = keys.length > 0 && { SOPS_AGE_KEY: [...keys, env['SOPS_AGE_KEY'] ?? ''].join('\n') };
  return { ...env, SOPS_AGE_KEY_FILE: path, ...missed };
}
