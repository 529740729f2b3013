import { encryptionWarnings, plaintextIn, plaintextText, recognize } from '@skerry/delivery';
import { decryptedName, encryptionOf } from '@skerry/delivery-records';
import { filesOf, type Content } from './recorded-secrets.ts';

export interface WarningContext {
  /** The encryption formats that the agent decrypts. */
  readonly decrypts: readonly string[];
  /** The paths of the last good stored version. */
  readonly before: ReadonlySet<string>;
}

/**
 * Describes, by path, the files that the application gets as ciphertext, and the SOPS files whose values are stored in plain. Neither
 * fails a version, because an application may decrypt its files itself.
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
  return warnings;
}
