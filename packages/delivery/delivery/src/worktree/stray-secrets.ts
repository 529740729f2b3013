import { groupBy } from '@skerry/base';
import { encryptionOf } from '@skerry/delivery-records';
import { recognize } from '../encrypted/findings.ts';
import { nodeCrypto, nodeFs, nodePath } from '../node-modules.ts';

/* Recognizes the secrets that people keep in a working tree, and rely on `.gitignore` to keep private. */

const textKeys = [
  /AGE-SECRET-KEY-(?:PQ-)?1|AGE-PLUGIN-[A-Z0-9-]+-1/,
  /BEGIN [A-Z0-9 ]{0,40}PRIVATE KEY/,
  /^PuTTY-User-Key-File-/,
];
const derKeyBytesMin = 32;
const siblingBytesMax = 1_024 * 1_024;

function isPrivateKey(path: string, bytes: Uint8Array): boolean {
  // This decoding is lenient and drops null bytes, because a key in a UTF-16 or binary file would be stored, and leak, too.
  const text = new TextDecoder().decode(bytes).replaceAll('\0', '');
  if (textKeys.some((pattern) => pattern.test(text))) return true;
  const isJsonWebKey = /"kty"\s*:/.test(text) && /"[dk]"\s*:/.test(text);
  const mayBeDer = bytes[0] === 0x30 && bytes.length >= derKeyBytesMin;
  return isJsonWebKey || /\.(?:p12|pfx)$/i.test(path) || (mayBeDer && isDerKey(bytes));
}

/** True of a private key that neither age nor SOPS has encrypted. */
export function isPlainPrivateKey(path: string, bytes: Uint8Array): boolean {
  return isPrivateKey(path, bytes) && recognize(path, bytes) === null;
}

function isDerKey(bytes: Uint8Array): boolean {
  return (['pkcs8', 'pkcs1', 'sec1'] as const).some((type) => {
    try {
      nodeCrypto().createPrivateKey({ key: Buffer.from(bytes), format: 'der', type });
      return true;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'ERR_MISSING_PASSPHRASE';
    }
  });
}

/**
 * The directory and the name of a path, up to the first dot. Leading dots do not count, and nor do the marks of editors, so that
 * `.db.sops.yaml.swp`, `.decrypted~db.sops.yaml` and `#db.yaml#` all give `db`.
 */
export function stemOf(path: string): string {
  const start = path.lastIndexOf('/') + 1;
  const name = path.slice(start).replace(/^(?:\.decrypted~|#)?\.*/, '');
  return path.slice(0, start) + name.replace(/[.~#].*/s, '');
}

/** Finds encrypted files on the disk, including excluded ones. It lists each directory once. */
export class Siblings {
  /** The names in each directory, by their stems. */
  readonly #directories = new Map<string, Map<string, string[]>>();
  readonly #found = new Map<string, string | null>();

  /** The name of an encrypted file beside this absolute path that has the same stem, or null. */
  encryptedBeside(path: string): string | null {
    const [directory, own] = [nodePath().dirname(path), nodePath().basename(path)];
    const key = `${directory}/${stemOf(own)}`;
    if (!this.#found.has(key)) {
      const names = this.#list(directory).get(stemOf(own)) ?? [];
      this.#found.set(key, names.find((name) => isEncryptedFile(nodePath().join(directory, name))) ?? null);
    }
    const found = this.#found.get(key) ?? null;
    return found === own ? null : found;
  }

  #list(directory: string): Map<string, string[]> {
    const known = this.#directories.get(directory);
    if (known !== undefined) return known;
    const stems = groupBy(nodeFs().readdirSync(directory), stemOf);
    this.#directories.set(directory, stems);
    return stems;
  }
}

/** A name alone does not suffice, because a decrypted copy such as `.decrypted~db.sops.yaml` has such a name too. */
function isEncryptedFile(path: string): boolean {
  if (/\.(?:gpg|pgp)$/.test(path)) return true;
  try {
    const stats = nodeFs().statSync(path);
    if (stats.size > siblingBytesMax || !stats.isFile()) return stats.isFile() && encryptionOf(path) !== null;
    return recognize(path, nodeFs().readFileSync(path)) !== null;
  } catch {
    return encryptionOf(path) !== null;
  }
}
