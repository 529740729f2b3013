import { utf8Encode } from '@skerry/base';
import { encryptionFormats, type EncryptionFormat } from '@skerry/protocol';
import type { Raw } from '@skerry/recipes/copy';
import type { FollowPrefixOptions, PrefixVersion } from '../instance-types.ts';
import { Decrypter, noSecrets, withPlaintext, type Secrets } from '../values/secrets.ts';
import type { Version } from '../values/version.ts';

/** Turns the versions of an instance into those that the steps of `followPrefix` receive. */
export class PrefixVersions {
  /** The plaintext that the caller still has of the initial version. It may be incomplete. */
  readonly initialSecrets: Secrets;
  readonly #decrypter: Decrypter | null;
  readonly #completed = new WeakMap<Secrets, Secrets>();
  /** Each step, and each of the periodic verifications, gets the same object for the same version. */
  readonly #converted = new WeakMap<Version, { readonly secrets: Secrets; readonly result: PrefixVersion }>();

  constructor({ decrypt, decryptFormats = encryptionFormats, initial, initialPlaintext }: FollowPrefixOptions) {
    if (!Array.isArray(decryptFormats) || !decryptFormats.every((format) => encryptionFormats.includes(format)))
      throw new TypeError("decryptFormats must be a list of 'age' and 'sops'");
    this.#decrypter = decrypt === undefined ? null : new Decrypter(decrypt, decryptFormats);
    this.initialSecrets = new Map(
      [...(initialPlaintext ?? [])].flatMap(([name, plaintext]) => {
        const ciphertext = initial?.get(name);
        return ciphertext === undefined ? [] : [[name, { ciphertext, plaintext }] as const];
      }),
    );
  }

  /** The formats that are decrypted. */
  get formats(): readonly EncryptionFormat[] {
    return this.#decrypter?.formats ?? [];
  }

  /** The plaintext that is known without decrypting anything. */
  known(secrets: Secrets): Secrets {
    return this.#completed.get(secrets) ?? secrets;
  }

  async decrypt(version: Version, known: readonly Secrets[], signal: AbortSignal): Promise<Secrets> {
    const all = known.map((secrets) => this.known(secrets));
    return (await this.#decrypter?.open(version.entries, all, signal)) ?? noSecrets;
  }

  /**
   * Decrypts the values of the initial version whose plaintext is missing. Other versions are fully decrypted during
   * their check, but the initial version is activated without one.
   */
  async complete(version: Version, secrets: Secrets, signal: AbortSignal): Promise<Secrets> {
    if (secrets !== this.initialSecrets) return secrets;
    const complete = this.#completed.get(secrets) ?? (await this.decrypt(version, [secrets], signal));
    this.#completed.set(secrets, complete);
    return complete;
  }

  /** Throws if an entry is unreadable. */
  convert(version: Version, secrets: Secrets): PrefixVersion {
    const known = this.#converted.get(version);
    if (known?.secrets === secrets) return known.result;
    const { entries, digest, keyVersion = null, rollout, pending, memory } = version;
    const result = {
      values: bytesOf(entries),
      ...(secrets.size > 0 && { decrypted: bytesOf(withPlaintext(entries, secrets)) }),
      digest,
      keyVersion,
      rollout,
      ...(pending && { pending }),
      get memory() {
        return memory();
      },
    };
    this.#converted.set(version, { secrets, result });
    return result;
  }
}

function bytesOf(entries: ReadonlyMap<string, Raw>): ReadonlyMap<string, Uint8Array> {
  return new Map(
    Array.from(entries, ([name, raw]) => {
      if (raw.kind === 'unreadable') throw new Error(`${name}: ${raw.why}`);
      return [name, raw.kind === 'register' ? raw.bytes : utf8Encode(JSON.stringify(raw.value))];
    }),
  );
}
