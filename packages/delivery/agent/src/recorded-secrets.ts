import { createHmac, randomBytes } from 'node:crypto';
import type { PrefixVersion } from '@skerry/config';
import { decryptedName } from '@skerry/delivery-records';
import { digestOf, type FileSet } from './file-set.ts';
import {
  hasAmbiguousEscapes,
  isLiteralEscapes,
  literalEscapesOf,
  setLiteralEscapes,
  type LiteralEscapes,
} from './literal-escapes.ts';

/** The stored values of a version and, if some are encrypted, the files that they become. */
export type Content = Pick<PrefixVersion, 'values' | 'decrypted'>;

/** The data that lets a restarted agent use the decrypted files of the recorded version without decrypting them again. */
export interface RecordedSecrets {
  /**
   * Random, and private to the state directory. It is part of every digest of plaintext, because the name of a version's directory
   * appears in logs and reports, and a weak password can be guessed from a digest without a salt.
   */
  readonly salt: string;
  /** The digest of all stored values, before decryption. The spare copy has the same digest. */
  readonly valuesDigest: string;
  readonly files: readonly RecordedSecret[];
}

interface RecordedSecret {
  /** The stored name. */
  readonly name: string;
  /** In base64. */
  readonly ciphertext: string;
  /** The hash of the plaintext. */
  readonly hash: string;
  /** Only for a plaintext with ambiguous escapes. A record from before 0.7 lacks it. */
  readonly literalEscapes?: LiteralEscapes;
}

export function newSalt(): string {
  return randomBytes(16).toString('hex');
}

/** The files that the application sees. */
export function filesOf({ values, decrypted }: Content): FileSet {
  return decrypted ?? values;
}

/** Returns undefined for a version without secrets. */
export function recordSecrets(
  { values, decrypted }: Content,
  formats: readonly string[],
  salt: string,
): RecordedSecrets | undefined {
  if (decrypted === undefined) return undefined;
  const files = [...values].flatMap(([name, ciphertext]) => {
    const path = decryptedName(name, formats);
    const plaintext = path === name ? undefined : decrypted.get(path);
    if (plaintext === undefined) return [];
    const literalEscapes = literalEscapesOf(plaintext);
    const file = { name, ciphertext: Buffer.from(ciphertext).toString('base64'), hash: hashOf(plaintext, salt) };
    return [{ ...file, ...(literalEscapes && { literalEscapes }) }];
  });
  return { salt, valuesDigest: digestOf(values), files };
}

/** The stored values from which these files were made. */
export function storedValuesOf(files: FileSet, secrets: RecordedSecrets | undefined): FileSet {
  if (secrets === undefined) return files;
  const values = new Map(files);
  for (const { name } of secrets.files) values.delete(decryptedName(name));
  for (const { name, ciphertext } of secrets.files) values.set(name, Buffer.from(ciphertext, 'base64'));
  return values;
}

/** Reads the decrypted files, and returns those that are intact, by their stored names. */
export function intactPlaintext({ salt, files }: RecordedSecrets, read: (path: string) => Uint8Array | null): FileSet {
  return new Map(
    files.flatMap(({ name, hash, literalEscapes }) => {
      const content = read(decryptedName(name));
      if (content === null || hashOf(content, salt) !== hash) return [];
      if (isLiteralEscapes(literalEscapes)) setLiteralEscapes(content, literalEscapes);
      // Without its escapes, the file must be decrypted again.
      else if (hasAmbiguousEscapes(name, content)) return [];
      return [[name, content] as const];
    }),
  );
}

/** True if an agent that decrypts `formats` would decrypt the same files as the agent that wrote the record. */
export function isDecryptedAlike(
  { paths, secrets }: { readonly paths: readonly string[]; readonly secrets?: RecordedSecrets | undefined },
  formats: readonly string[],
): boolean {
  const names = secrets?.files.map(({ name }) => name) ?? [];
  const decrypted = new Set(names.map((name) => decryptedName(name)));
  const isEncrypted = (name: string): boolean => decryptedName(name, formats) !== name;
  return names.every(isEncrypted) && !paths.some((path) => !decrypted.has(path) && isEncrypted(path));
}

/** Whether a field that was read from the disk has the shape of {@link RecordedSecrets}. */
export function isRecordedSecrets({ salt, valuesDigest, files }: RecordedSecrets): boolean {
  const texts = [salt, valuesDigest, ...files.flatMap(({ name, ciphertext, hash }) => [name, ciphertext, hash])];
  return texts.every((text) => typeof text === 'string');
}

function hashOf(plaintext: Uint8Array, salt: string): string {
  return createHmac('sha256', salt).update(plaintext).digest('hex');
}
