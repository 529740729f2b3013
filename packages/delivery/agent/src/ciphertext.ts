import { encryptionWarnings, recognize } from '@skerry/delivery';
import { decryptedName, encryptionOf } from '@skerry/delivery-records';
import { filesOf, type Content } from './recorded-secrets.ts';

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
