import { decryptedName, encryptionOf, type EncryptionFormat } from '@skerry/protocol';

/* The console loads this module at its start, so it must not import a parser. */

/** The names of the formats in messages. */
export const encryptionNames: Readonly<Record<EncryptionFormat, string>> = { age: 'age', sops: 'SOPS' };

/**
 * The plain names of the encrypted keys, such as `db.yaml` for `db.sops.yaml`. A key with such a name probably holds the same secret,
 * so its values are secret too. Otherwise the change that first encrypts a file would print the file that it deletes.
 */
export function plainTwinsOf(keys: readonly string[]): Set<string> {
  return new Set(keys.filter((key) => encryptionOf(key) !== null).map((key) => decryptedName(key)));
}
