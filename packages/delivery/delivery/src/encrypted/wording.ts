import {
  describeEncrypted,
  hasPlaintext,
  type EncryptedChange,
  type EncryptedSide,
  type NameChanges,
} from './change.ts';
import { encryptionNames } from './names.ts';

/** A line that is shown in place of the diff of an encrypted file. Its text is not escaped. */
export interface EncryptedLine {
  readonly kind: 'note' | 'added' | 'removed';
  readonly text: string;
}

/** The recipients come before the fields, so that a shortened plan still shows who can read the file. */
export function encryptedLines(change: EncryptedChange): EncryptedLine[] {
  const { format, from, to, fields, recipients } = change;
  if (hasPlaintext(change)) return plaintextTexts(change).map(note);
  const sizes = [from, to].flatMap((side) => (side?.encrypted ? `${side.bytes} bytes` : []));
  const head = note(
    `Encrypted with ${encryptionNames[format]}${sizes.length === 0 ? '' : `: ${sizes.join(', then ')}`}`,
  );
  if (fields === null || recipients === null) return [head];
  const names = [...nameLines('recipient', recipients), ...nameLines('field', fields)];
  return [head, ...(names.length > 0 ? names : [note('No field or recipient was added or removed')])];
}

function plaintextTexts({ format, from, to }: EncryptedChange): string[] {
  const textsOf = (subject: string, side: EncryptedSide | null): string[] => {
    if (side === null) return [];
    return [
      `${subject} ${side.encrypted ? `is encrypted with ${encryptionNames[format]}: ${side.bytes} bytes` : side.problem}`,
    ];
  };
  return [...textsOf('The old value', from), ...textsOf('The new value', to), 'The content is not shown'];
}

function nameLines(noun: string, { added, removed, addedCount, removedCount }: NameChanges): EncryptedLine[] {
  const linesOf = (kind: 'added' | 'removed', names: readonly string[], count: number): EncryptedLine[] => [
    ...names.map((name) => ({ kind, text: `${noun} ${name}` })),
    ...(count > names.length ? [note(`and ${count - names.length} more ${kind}`)] : []),
  ];
  return [...linesOf('removed', removed, removedCount), ...linesOf('added', added, addedCount)];
}

function note(text: string): EncryptedLine {
  return { kind: 'note', text };
}

/** Replaces the preview of a value, as in `encrypted with age, 200 bytes`. Returns null for an ordinary key. */
export function encryptedValueText(key: string, value: Uint8Array): string | null {
  const change = describeEncrypted({ key, from: null, to: value });
  if (change === null) return null;
  const name = encryptionNames[change.format];
  return hasPlaintext(change) ? `not encrypted with ${name}; hidden` : `encrypted with ${name}, ${value.length} bytes`;
}
