import { armor, Decrypter, identityToRecipient } from 'age-encryption';
import { readIdentityLines } from './identity-file.ts';

/* The library's errors quote the identity and the file, which may be unencrypted, so none of them leaves this module. */

const binaryStart = 'age-encryption.org/';
const armorStart = '-----BEGIN AGE ENCRYPTED FILE-----';
const x25519Start = 'AGE-SECRET-KEY-1';
const bech32Digits = 'QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L';
/** The DER encoding of an X25519 private key, up to its 32 bytes (RFC 8410). */
const pkcs8Start = '302e020100300506032b656e04220420';

/** Decrypts a binary or armored file with the identities that the identity file holds now. */
export async function decryptAge(ciphertext: Uint8Array, identityFile: string): Promise<Uint8Array> {
  const binary = withoutArmor(Buffer.from(ciphertext.buffer, ciphertext.byteOffset, ciphertext.length));
  const decrypter = await loadIdentities(identityFile);
  return decrypter.decrypt(binary).catch((error: unknown) => {
    const isForeign = error instanceof Error && error.message.startsWith('no identity matched');
    throw new Error(isForeign ? 'it is not encrypted to this identity' : 'it is truncated or damaged');
  });
}

function withoutArmor(file: Buffer): Uint8Array {
  if (file.toString('latin1', 0, binaryStart.length) === binaryStart) return file;
  const text = file.toString('latin1').trim();
  if (!text.startsWith(armorStart)) throw new Error('it is not an age file');
  try {
    return armor.decode(text);
  } catch {
    throw new Error('it is truncated or damaged');
  }
}

/** Reads a file as `age-keygen` writes it. Other kinds of identities are skipped, because `sops` may use the same file. */
async function loadIdentities(path: string): Promise<Decrypter> {
  const decrypter = new Decrypter();
  let count = 0;
  for (const [index, line] of (await readIdentityLines(path)).entries()) {
    if (!line.startsWith('AGE-SECRET-KEY-')) continue;
    try {
      decrypter.addIdentity(await prepared(line));
      count++;
    } catch {
      throw new Error(`the key in line ${index + 1} of the identity file ${path} is damaged`);
    }
  }
  if (count > 0) return decrypter;
  throw new Error(
    `the identity file ${path} has no line that starts with AGE-SECRET-KEY-; SSH keys, plugins and passphrases are not supported`,
  );
}

/** Given an X25519 key as text, the library would import it again for each recipient, which is most of its work. */
async function prepared(identity: string): Promise<Parameters<Decrypter['addIdentity']>[0]> {
  if (!identity.startsWith(x25519Start)) return identity;
  // This verifies the length and the checksum.
  await identityToRecipient(identity);
  const digits = Array.from(identity.slice(x25519Start.length, -6), (digit) => bech32Digits.indexOf(digit));
  // The 52 digits have five bits each, and the last four bits are padding.
  const key = digits.reduce((sum, digit) => (sum << 5n) | BigInt(digit), 0n) >> 4n;
  const pkcs8 = Buffer.from(pkcs8Start + key.toString(16).padStart(64, '0'), 'hex');
  return crypto.subtle.importKey('pkcs8', pkcs8, 'X25519', false, ['deriveBits']);
}

/** Why `sops` can have found no key in the identity file, or null if the file is not to blame. */
export async function identityProblem(path: string): Promise<string | null> {
  try {
    const lines = await readIdentityLines(path);
    // Only `sops` can use a plugin, or a file with a passphrase.
    if (!lines.some((line) => ['AGE-PLUGIN-', binaryStart, armorStart].some((start) => line.startsWith(start))))
      await loadIdentities(path);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}
