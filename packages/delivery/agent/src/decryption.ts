import type { Decrypt } from '@skerry/config';
import type { EncryptionFormat } from '@skerry/protocol';
import { decryptSops, type SopsOptions } from './sops.ts';

export interface DecryptionOptions {
  /** The absolute path of `--age-identity`, or null. */
  readonly ageIdentity: string | null;
  readonly sops: boolean;
}

/** The formats that an agent with these flags decrypts. */
export function formatsOf({ ageIdentity, sops }: DecryptionOptions): EncryptionFormat[] {
  return [...(ageIdentity === null ? [] : (['age'] as const)), ...(sops ? (['sops'] as const) : [])];
}

/** Returns the function that decrypts those formats. Its errors never quote a file or a key, so they can be reported. */
export function decrypterOf({ ageIdentity, ...options }: DecryptionOptions & SopsOptions): Decrypt {
  return async (ciphertext, value) => {
    if (value.format === 'sops' || ageIdentity === null)
      return decryptSops(ciphertext, value, { ...options, ageIdentity });
    // Most agents have no secrets, and need not load the ciphers.
    const { decryptAge } = await import('./age.ts');
    return decryptAge(ciphertext, ageIdentity);
  };
}
