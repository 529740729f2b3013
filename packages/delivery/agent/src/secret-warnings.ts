import { encryptionWarnings, plaintextIn, plaintextText, recognize, valueWarnings } from '@skerry/delivery';
import { decryptedName, encryptionOf } from '@skerry/delivery-records';
import { literalEscapesOf } from './literal-escapes.ts';
import { filesOf, type Content } from './recorded-secrets.ts';

export interface WarningContext {
  /** The encryption formats that the agent decrypts. */
  readonly decrypts: readonly string[];
  /** The paths of the last good stored version. */
  readonly before: ReadonlySet<string>;
  /** The paths that `--env-from` names. */
  readonly envFrom: readonly string[];
}

/**
 * Describes the files that the application gets as ciphertext, the SOPS files whose values are stored in plain, and the decrypted
 * files that other tools read differently. None fails a version; an application may, for example, decrypt its files itself. A warning
 * has the same key in every version.
 */
export function secretWarnings(content: Content, context: WarningContext): Map<string, string> {
  const files = filesOf(content);
  const warnings = new Map<string, string>();
  for (const [path, value] of content.values) {
    const name = JSON.stringify(path);
    const exposed = plaintextIn(path, value);
    const [first] = exposed === null ? encryptionWarnings(name, path, value) : [plaintextText(name, exposed)];
    if (first !== undefined) warnings.set(path, first);
  }
  for (const [path, value] of files) {
    const [format, plain] = [encryptionOf(path), decryptedName(path)];
    const name = JSON.stringify(path);
    const flag = format === 'age' ? '--age-identity' : '--sops';
    if (!content.values.has(path)) {
      if (recognize(path, value) !== null)
        warnings.set(path, `${name} stays encrypted, because it was encrypted twice`);
    } else if (format === null || context.decrypts.includes(format)) continue;
    else if (context.before.has(plain) && !files.has(plain))
      warnings.set(path, `${name} replaces ${JSON.stringify(plain)}, but stays encrypted without ${flag}`);
    else if (recognize(path, value) !== null) warnings.set(path, `${name} stays encrypted without ${flag}`);
  }
  for (const [path, value] of files)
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
