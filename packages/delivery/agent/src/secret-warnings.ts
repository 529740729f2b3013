import { plaintextIn, plaintextText, valueWarnings, encryptionWarnings, recognize } from '@skerry/delivery';
import { decryptedName, encryptionOf } from '@skerry/delivery-records';
import { literalEscapesOf } from './literal-escapes.ts';
import { filesOf, type Content } from './recorded-secrets.ts';

export interface WarningContext {
  /** The paths that `--env-from` names. */
  readonly envFrom: readonly string[];
}

/**
 * Describes the SOPS files whose values are stored in plain, and the decrypted files that other tools read differently. None fails a
 * version, because that would not take back what is stored. A warning has the same key in every version.
 */
export function secretWarnings(content: Content, context: WarningContext): Map<string, string> {
  const warnings = new Map<string, string>();
  for (const [path, value] of content.values) {
    const exposed = plaintextIn(path, value);
    if (exposed !== null) warnings.set(path, plaintextText(JSON.stringify(path), exposed));
  }
  for (const [path, value] of filesOf(content))
    if (!content.values.has(path)) for (const text of plaintextWarnings(path, value, context)) warnings.set(text, text);
  return warnings;
}

/** The warnings that a plan gives for a plain file, but cannot give for an encrypted one. They quote nothing. */
function plaintextWarnings(path: string, value: Uint8Array, { envFrom }: WarningContext): string[] {
  const format = envFrom.includes(path) ? 'dotenv' : undefined;
  // Only `sops set` stores a literal `\n`. Such a value was never written in a dotenv dialect, and arrives as it was set.
  const exact = literalEscapesOf(value) ?? {};
  return valueWarnings({ key: path, value, secret: true, format }).flatMap(({ line, message }) =>
    line in exact ? [] : `${JSON.stringify(path)}, line ${line} after decryption: ${message}`,
  );
}

/** Throws if the application would get a file as ciphertext. `before` has the paths of the last good stored version. */
export function requireNoCiphertext(content: Content, before: readonly string[]): void {
  const [files, earlier] = [filesOf(content), new Set(before)];
  const problemOf = (path: string, value: Uint8Array): string | undefined => {
    const [name, format, plain] = [JSON.stringify(path), encryptionOf(path), decryptedName(path)];
    const isEncrypted = recognize(path, value) !== null;
    if (!content.values.has(path))
      return isEncrypted ? `${name} stays encrypted, because it was encrypted twice` : undefined;
    if (format === null) return encryptionWarnings(name, path, value)[0];
    const stays = `stays encrypted without ${format === 'age' ? '--age-identity' : '--sops'}`;
    if (earlier.has(plain) && !files.has(plain)) return `${name} replaces ${JSON.stringify(plain)}, but ${stays}`;
    return isEncrypted ? `${name} ${stays}` : undefined;
  };
  for (const [path, value] of files) {
    const problem = problemOf(path, value);
    if (problem !== undefined)
      throw new Error(`${problem}. If the application decrypts it, start the agent with --allow-ciphertext`);
  }
}
