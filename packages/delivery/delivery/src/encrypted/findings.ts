import { encryptionOf, sopsTypeOf, type SopsType } from '@skerry/delivery-records';
import { recognizeEncrypted, type EncryptionProblem, type Recognized } from '@skerry/schemas/encrypted';
import { encryptionNames } from './names.ts';

/* What the content of a file says about its encryption, whatever its name and its schemas are. No text quotes the content. */

const extensions: Readonly<Partial<Record<SopsType, string>>> = { yaml: 'yaml', dotenv: 'env', ini: 'ini' };

/** Many targets can share a file. */
const cache = new WeakMap<Uint8Array, Map<string, Recognized | null>>();

export function recognize(path: string, value: Uint8Array): Recognized | null {
  const known = cache.get(value) ?? new Map<string, Recognized | null>();
  cache.set(value, known);
  const syntax = `${encryptionOf(path)} ${sopsTypeOf(path)}`;
  if (!known.has(syntax)) known.set(syntax, recognizeEncrypted(value, path));
  return known.get(syntax) ?? null;
}

/** Finds a plain value in a SOPS file. A plain comment alone does not count, because early releases of SOPS left comments plain. */
export function plaintextIn(path: string, value: Uint8Array | null | undefined): EncryptionProblem | null {
  const problem = value ? recognize(path, value)?.problem : undefined;
  return problem === undefined || problem.plaintext === 'comment' ? null : problem;
}

/** `name` is the key or the file. */
export function plaintextText(name: string, { line, message }: EncryptionProblem): string {
  return `${name}${line === null ? '' : `, line ${line}`}: the file ${message}`;
}

export function storedPlaintextText(name: string, problem: EncryptionProblem): string {
  return `${plaintextText(name, problem)}. It is already stored, so also change the secret, and run skerry kv purge on its key`;
}

/** Describes an encrypted file that no instance would decrypt. The list is empty for any other file. */
export function encryptionWarnings(name: string, path: string, value: Uint8Array): string[] {
  const found = recognize(path, value);
  if (found === null || encryptionOf(path) !== null) return [];
  const { format } = found;
  return [
    `${name} is encrypted with ${encryptionNames[format]}, but instances decrypt only files named ${format === 'age' ? 'NAME.age' : 'NAME.sops.EXT'}; rename it to ${decryptableName(path, found)}`,
  ];
}

function decryptableName(path: string, { format, type = 'binary' }: Recognized): string {
  const name = path.slice(path.lastIndexOf('/') + 1).replaceAll(/\.(?:enc|encrypted|sops)(?=\.|$)/g, '');
  if (format === 'age') return `${name || 'NAME'}.age`;
  const [, stem, own] = /^(.*?)(?:\.([^.]+))?$/s.exec(name) ?? [];
  const extension = sopsTypeOf(name) === type ? (own ?? 'bin') : (extensions[type] ?? own ?? 'json');
  return `${stem || 'NAME'}.sops.${extension}`;
}
