import { sopsTypeOf } from '@skerry/delivery-records';
import type { EncryptionFormat } from '@skerry/protocol';
import { describeSops, encryptionProblem } from '@skerry/schemas/encrypted';
import { encryptionOfValues } from './names.ts';

/* Decides what plans, diffs and the console say about an encrypted file. The results never contain a value or its ciphertext. */

/** One side of a change. A value that is not encrypted may be a password, so not even its size is given. */
export type EncryptedSide =
  | { readonly encrypted: true; readonly bytes: number }
  | {
      readonly encrypted: false;
      /** Continues the sentence "the value …", as in `is not encrypted with SOPS: it has no SOPS metadata`. */
      readonly problem: string;
    };

/** Each list has at most 50 names, of at most 200 characters. The counts include the names that were left out. */
export interface NameChanges {
  readonly added: readonly string[];
  readonly removed: readonly string[];
  readonly addedCount: number;
  readonly removedCount: number;
}

/**
 * Describes the change of an encrypted file. It does not say which values changed, because `sops` also re-encrypts
 * unchanged values on some edits.
 */
export interface EncryptedChange {
  readonly format: EncryptionFormat;
  /** Null if the key does not exist. */
  readonly from: EncryptedSide | null;
  readonly to: EncryptedSide | null;
  /** Null for age, and if a side is not encrypted. The names are users' text, and are not escaped. */
  readonly fields: NameChanges | null;
  readonly recipients: NameChanges | null;
}

/** A null value means that the key does not exist. */
export interface ValueChange {
  readonly key: string;
  readonly from: Uint8Array | null;
  readonly to: Uint8Array | null;
}

interface Inspection {
  readonly side: EncryptedSide | null;
  readonly fields: readonly string[];
  readonly recipients: readonly string[];
}

const namesMax = 50;
const nameLengthMax = 200;
const unnamed = { fields: [], recipients: [] };

/** A plan describes a value several times, and the console does so whenever it draws the page. */
const inspections = new WeakMap<Uint8Array, Inspection & { readonly syntax: string }>();

/** Returns null for an ordinary key. The key and its values give the format, unless the caller knows it from a schema. */
export function describeEncrypted(
  { key, from, to }: ValueChange,
  format: EncryptionFormat | null = encryptionOfValues(key, [from, to]),
): EncryptedChange | null {
  if (format === null) return null;
  const [before, after] = [inspect(from, format, key), inspect(to, format, key)];
  const sides = { from: before.side, to: after.side };
  const hasNames = format === 'sops' && !hasPlaintext(sides);
  return {
    format,
    ...sides,
    fields: hasNames ? compareNames(before.fields, after.fields) : null,
    recipients: hasNames ? compareNames(before.recipients, after.recipients) : null,
  };
}

/** True if a side is not encrypted. No option may then print the values. */
export function hasPlaintext({ from, to }: Pick<EncryptedChange, 'from' | 'to'>): boolean {
  return from?.encrypted === false || to?.encrypted === false;
}

/** True if both sides are really encrypted or absent. Such values need no hiding, because an output describes them and prints neither. */
export function isCiphertextOnly(change: ValueChange): boolean {
  const encrypted = describeEncrypted(change);
  return encrypted !== null && !hasPlaintext(encrypted);
}

function inspect(value: Uint8Array | null, format: EncryptionFormat, key: string): Inspection {
  if (value === null) return { side: null, ...unnamed };
  const syntax = `${format} ${sopsTypeOf(key)}`;
  const known = inspections.get(value);
  if (known?.syntax === syntax) return known;
  const inspection = { syntax, ...parse(value, format, key) };
  inspections.set(value, inspection);
  return inspection;
}

function parse(value: Uint8Array, format: EncryptionFormat, key: string): Inspection {
  const names = format === 'sops' ? describeSops(value, key) : null;
  const refusal = names === null ? encryptionProblem(value, format, key) : null;
  if (refusal === null) return { side: { encrypted: true, bytes: value.length }, ...(names ?? unnamed) };
  const problem = refusal.message + (refusal.line === null ? '' : ` (line ${refusal.line})`);
  return { side: { encrypted: false, problem }, ...unnamed };
}

function compareNames(before: readonly string[], after: readonly string[]): NameChanges {
  const [added, removed] = [without(after, before), without(before, after)];
  return { added: bounded(added), removed: bounded(removed), addedCount: added.length, removedCount: removed.length };
}

function without(names: readonly string[], others: readonly string[]): string[] {
  const excluded = new Set(others);
  return [...new Set(names)].filter((name) => !excluded.has(name));
}

/** A long name keeps both ends, because the paths of fields often differ only in their last segment. */
function bounded(names: readonly string[]): string[] {
  const half = nameLengthMax / 2;
  return names
    .slice(0, namesMax)
    .map((name) => (name.length <= nameLengthMax ? name : `${name.slice(0, half - 1)}…${name.slice(-half)}`));
}
