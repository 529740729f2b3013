import { decryptedName, encryptionOf } from '@skerry/delivery-records';
import type { EncryptionFormat } from '@skerry/protocol';

/* The console loads this module at its start, so it must not import a parser. */

/** The names of the formats in messages. */
export const encryptionNames: Readonly<Record<EncryptionFormat, string>> = { age: 'age', sops: 'SOPS' };

const ageStart = /age-encryption\.org\/|-----BEGIN AGE ENCRYPTED FILE-----/;
const ageStartBytesMax = 1_024;

/**
 * The format of a key whose values must be described instead of shown, or null. Ordinary keys such as `cache.max.age` end with `.age`
 * too, so such a name counts only if one of the values begins like an age file.
 */
export function encryptionOfValues(
  key: string,
  values: readonly (Uint8Array | null | undefined)[],
): EncryptionFormat | null {
  const format = encryptionOf(key);
  if (format !== 'age') return format;
  const starts = values.map((value) => String.fromCharCode(...(value?.subarray(0, ageStartBytesMax) ?? [])));
  return starts.some((start) => ageStart.test(start)) ? format : null;
}

/**
 * Returns the plain names of the encrypted keys, such as `db.yaml` for `db.sops.yaml`. A key with such a name probably
 * holds the same secret, so its values are hidden too. If they were not, the plan that first encrypts a file would
 * print the plain file that it deletes.
 */
export function plainTwinsOf(keys: readonly string[]): Set<string> {
  return new Set(keys.filter((key) => encryptionOf(key) !== null).map((key) => decryptedName(key)));
}
