import { encryptionFormats, type EncryptionFormat } from '@skerry/api';

/* A file's name says whether it is encrypted, and under which name an instance delivers its plaintext. */

/** The syntax of a SOPS file, under the name that the program's `--input-type` uses. A `binary` file is stored as JSON. */
export type SopsType = 'yaml' | 'json' | 'dotenv' | 'ini' | 'binary';

const sopsTypes: ReadonlyMap<string, SopsType> = new Map([
  ['yaml', 'yaml'],
  ['yml', 'yaml'],
  ['json', 'json'],
  ['env', 'dotenv'],
  ['ini', 'ini'],
]);

/**
 * Returns `age` if the last segment of a key or path is `NAME.age`, `sops` if it is `NAME.sops.EXT`, and otherwise null. `NAME` is
 * never empty, because `.sops.yaml` is the configuration of SOPS.
 */
export function encryptionOf(path: string): EncryptionFormat | null {
  if (/[^/]\.age$/.test(path)) return 'age';
  return /[^/]\.sops\.[^./]+$/.test(path) ? 'sops' : null;
}

/** The syntax that `sops` infers from a file's extension. */
export function sopsTypeOf(path: string): SopsType {
  return sopsTypes.get(/\.([^./]+)$/.exec(path)?.[1] ?? '') ?? 'binary';
}

/** The path under which an instance that decrypts `formats` delivers a file. A file is decrypted at most once. */
export function decryptedName(path: string, formats: readonly string[] = encryptionFormats): string {
  const format = formats.length === 0 ? null : encryptionOf(path);
  if (format === null || !formats.includes(format)) return path;
  return format === 'age' ? path.slice(0, -'.age'.length) : path.replace(/\.sops(?=\.[^./]+$)/, '');
}

/** Returns all paths, including `path`, that an instance which decrypts `formats` delivers under the same name. */
export function equivalentNames(path: string, formats: readonly string[]): string[] {
  const name = decryptedName(path, formats);
  const spellings = new Set([name, `${name}.age`, name.replace(/\.[^./]+$/, '.sops$&')]);
  return [...spellings].filter((spelling) => decryptedName(spelling, formats) === name);
}
