/* Recognizes the files that age and SOPS write, without a key. It decrypts nothing, and also runs in a browser. */
import { encryptionOf, sopsTypeOf, type SopsType } from '@skerry/delivery-records';
import type { EncryptionFormat } from '@skerry/protocol';
import { ParseError } from '../parsing/document.ts';
import { checkAge } from './age.ts';
import { PlaintextError, readSops, type Plaintext, type SopsDescription } from './sops.ts';

export type { SopsDescription };

export interface EncryptionProblem {
  /** Continues a sentence such as "the value …". It never quotes the content. */
  readonly message: string;
  readonly line: number | null;
  /** Present if the file has valid SOPS metadata, but leaves something unencrypted. */
  readonly plaintext?: Plaintext;
}

/** A file that age or SOPS wrote, judged by its content. */
export interface Recognized extends Pick<SopsDescription, 'uncheckedRule'> {
  readonly format: EncryptionFormat;
  /** The syntax of a SOPS file. */
  readonly type?: SopsType;
  /** Present if a SOPS file leaves something unencrypted. */
  readonly problem?: EncryptionProblem;
}

const subjects: Readonly<Record<EncryptionFormat, string>> = {
  age: 'is not encrypted with age',
  sops: 'is not encrypted with SOPS',
};

/** Returns why the bytes are not an encrypted file of this format, or null. The key's extension gives the syntax of a SOPS file. */
export function encryptionProblem(bytes: Uint8Array, format: EncryptionFormat, key: string): EncryptionProblem | null {
  if (bytes.length === 0) return { message: `${subjects[format]}: it is empty`, line: null };
  try {
    if (format === 'age') checkAge(bytes);
    else readSops(bytes, sopsTypeOf(key));
    return null;
  } catch (error) {
    return problemOf(error, format);
  }
}

function problemOf(error: unknown, format: EncryptionFormat): EncryptionProblem {
  if (!(error instanceof ParseError)) throw error;
  // The error's `detail` is dropped, because it may quote the content.
  const isTooLarge = format === 'age' && error.rule === 'limit';
  const problem = {
    message: isTooLarge ? error.message : `${subjects[format]}: it ${error.message}`,
    line: error.line,
  };
  return error instanceof PlaintextError ? { ...problem, plaintext: error.plaintext } : problem;
}

/** The start of the metadata at the top level of a file, in each syntax. */
const sopsMetadata = /^(?:sops:\s*$|\t"sops":|sops_mac=|\[sops\])/m;
const ageStart = /^(?:age-encryption\.org\/v1\r?\n|\s*-----BEGIN AGE ENCRYPTED FILE-----)/;

/** Recognizes an encrypted file under any name, or returns null. It parses only a file that contains an encrypted value of SOPS. */
export function recognizeEncrypted(bytes: Uint8Array, key: string): Recognized | null {
  const text = new TextDecoder().decode(bytes);
  if (ageStart.test(text)) return { format: 'age' };
  if (!text.includes('ENC[AES256_GCM,')) return null;
  // The extension of a name such as `secrets.yaml.enc` or `.env.production` does not give the syntax.
  const others: SopsType[] = encryptionOf(key) === 'sops' ? [] : ['json', 'yaml', 'dotenv', 'ini'];
  const own = sopsTypeOf(key);
  let damage: EncryptionProblem | undefined;
  for (const type of new Set([own, ...others])) {
    try {
      const { uncheckedRule } = readSops(bytes, type);
      return { format: 'sops', type, ...(uncheckedRule && { uncheckedRule }) };
    } catch (error) {
      const problem = problemOf(error, 'sops');
      if (problem.plaintext !== undefined) return { format: 'sops', type, problem };
      damage ??= problem;
    }
  }
  // An edit by hand can also break the syntax, which must not hide the value that it added. A name with `.sops.` has its own check.
  const isDamaged = others.length > 0 && own !== 'binary' && sopsMetadata.test(text);
  return isDamaged && damage ? { format: 'sops', type: own, problem: { ...damage, plaintext: 'rule' } } : null;
}

/** Returns the field paths and the recipients of a SOPS file, or null if {@link encryptionProblem} refuses it. */
export function describeSops(bytes: Uint8Array, key: string): SopsDescription | null {
  try {
    return readSops(bytes, sopsTypeOf(key));
  } catch (error) {
    if (error instanceof ParseError) return null;
    throw error;
  }
}
