import { encryptionOf } from '@skerry/delivery-records';
import type { Files, PlanEntry } from '../plan-types.ts';
import { recognize } from './findings.ts';

/** The parts of a name by which people tell an encrypted file from its plain form. */
const markers = /\.(?:age|sops|enc|encrypted|dec|decrypted|plain)(?=(?:\.[^/]*)?$)/g;

export interface PlainCopies {
  /** The keys whose file or stored value is such a copy. */
  readonly keys: ReadonlySet<string>;
  /** For each key whose file is such a copy, the name of the encrypted value. */
  readonly originals: ReadonlyMap<string, string>;
}

/**
 * Finds the entries that probably have the plaintext of an encrypted file, whether or not git ignores them: `secrets.enc.yaml` after
 * `sops decrypt --in-place`, or `secrets.yaml` beside it. A plan hides their values, and refuses to store one.
 */
export function findPlainCopies(
  files: Files,
  {
    prefix,
    entries,
  }: { readonly prefix: string; readonly entries: readonly Pick<PlanEntry, 'key' | 'file' | 'stored'>[] },
): PlainCopies {
  const values = [
    ...entries.map(({ key, stored }) => [key, stored?.value] as const),
    ...[...files].map(([path, value]) => [prefix + path, value] as const),
  ];
  const encrypted = new Map<string, string>();
  for (const [key, value] of values)
    if (value && recognize(key, value)) encrypted.set(key.replaceAll(markers, ''), key);
  const keys = new Set<string>();
  const originals = new Map<string, string>();
  for (const { key, file, stored } of entries) {
    const original = encrypted.get(key.replaceAll(markers, ''));
    // A name that requires encryption has its own checks.
    if (original === undefined || encryptionOf(key) !== null) continue;
    const [isNew, isStored] = [file, stored?.value].map((value) => !!value && recognize(key, value) === null);
    if (isNew || isStored) keys.add(key);
    if (isNew) originals.set(key, original === key ? 'its stored value' : original);
  }
  return { keys, originals };
}
