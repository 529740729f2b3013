import { equalBytes, messageOf, utf8Encode } from '@skerry/base';
import { decryptedName, encryptionOf } from '@skerry/delivery-records';
import type { EncryptionFormat } from '@skerry/protocol';
import type { Raw } from '@skerry/recipes/copy';

/** Describes the value that a {@link Decrypt} function receives. */
export interface EncryptedValue {
  /** The key without the prefix, such as `db.json.age`. A binding of one key gets the whole key. */
  readonly name: string;
  /** `age` for `NAME.age`, and `sops` for `NAME.sops.EXT`. */
  readonly format: EncryptionFormat;
  /** Aborts when the result is no longer needed. */
  readonly signal: AbortSignal;
}

/** Returns the plaintext of an encrypted value, or throws. Up to four calls run at a time. */
export type Decrypt = (ciphertext: Uint8Array, value: EncryptedValue) => Promise<Uint8Array | string>;

/** The decrypted values of one version, by their stored names. */
export type Secrets = ReadonlyMap<string, { readonly ciphertext: Uint8Array; readonly plaintext: Uint8Array }>;

export const noSecrets: Secrets = new Map();

/** A value could not be decrypted. Another attempt may succeed, because a key service or an identity may be missing only for now. */
export class DecryptionError extends Error {
  /** The stored name of the value. */
  readonly valueName: string;

  constructor(valueName: string, cause: unknown) {
    super(`cannot decrypt ${JSON.stringify(valueName)}: ${messageOf(cause)}`, { cause });
    this.valueName = valueName;
  }
}

const parallelCallsMax = 4;

/** Decrypts the values of a version whose names say that they are encrypted. */
export class Decrypter {
  readonly formats: readonly EncryptionFormat[];
  readonly #decrypt: Decrypt;

  constructor(decrypt: Decrypt, formats: readonly EncryptionFormat[]) {
    if (typeof decrypt !== 'function') throw new TypeError('decrypt must be a function');
    this.#decrypt = decrypt;
    this.formats = formats;
  }

  /** Decrypts only the values that none of `known` has. The first failure aborts the other calls, and rejects once they have ended. */
  async open(entries: ReadonlyMap<string, Raw>, known: readonly Secrets[], signal: AbortSignal): Promise<Secrets> {
    const secrets = new Map<string, { ciphertext: Uint8Array; plaintext: Uint8Array }>();
    const pending: { name: string; format: EncryptionFormat; ciphertext: Uint8Array }[] = [];
    for (const [name, raw] of entries) {
      const format = encryptionOf(name);
      if (format === null || !this.formats.includes(format)) continue;
      if (raw.kind !== 'register') throw new DecryptionError(name, 'its key holds another type than a register');
      const earlier = known.map((one) => one.get(name)).find((one) => one && equalBytes(one.ciphertext, raw.bytes));
      if (earlier === undefined) pending.push({ name, format, ciphertext: raw.bytes });
      else secrets.set(name, earlier);
    }
    const stop = new AbortController();
    const onAbort = (): void => stop.abort(signal.reason);
    const queue = pending.values();
    const work = async (): Promise<void> => {
      for (const { name, format, ciphertext } of queue) {
        if (stop.signal.aborted) return;
        try {
          const plaintext = asBytes(await this.#decrypt(ciphertext, { name, format, signal: stop.signal }));
          secrets.set(name, { ciphertext, plaintext });
        } catch (error) {
          stop.abort(new DecryptionError(name, error));
        }
      }
    };
    if (pending.length > 0) signal.throwIfAborted();
    signal.addEventListener('abort', onAbort);
    await Promise.all(Array.from({ length: parallelCallsMax }, work));
    signal.removeEventListener('abort', onAbort);
    stop.signal.throwIfAborted();
    return secrets;
  }
}

function asBytes(plaintext: unknown): Uint8Array {
  if (typeof plaintext === 'string') return utf8Encode(plaintext);
  if (plaintext instanceof Uint8Array) return plaintext;
  throw new TypeError('decrypt must resolve with a Uint8Array or a string');
}

/** Replaces each encrypted entry with its plaintext, under the decrypted name. */
export function withPlaintext(entries: ReadonlyMap<string, Raw>, secrets: Secrets): ReadonlyMap<string, Raw> {
  if (secrets.size === 0) return entries;
  const opened = new Map([...entries].filter(([name]) => !secrets.has(name)));
  for (const [name, { plaintext }] of secrets) opened.set(decryptedName(name), { kind: 'register', bytes: plaintext });
  return opened;
}
