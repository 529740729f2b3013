import { plaintextIn, plaintextText, valueWarnings } from '@skerry/delivery';
import { literalEscapesOf } from './literal-escapes.ts';
import { filesOf, type Content } from './recorded-secrets.ts';

export interface WarningContext {
  /** The paths that `--env-from` names. */
  readonly envFrom: readonly string[];
}

/**
 * Describes the SOPS files whose values are stored in plain, and the decrypted files that other tools read differently. None fails a
 * version, because that would not take back what is stored. A warning has the same key in every version.
 */
export function secretWarnings(content: Content, context: WarningContext): Map<string, string> {
  const warnings = new Map<string, string>();
  for (const [path, value] of content.values) {
    const exposed = plaintextIn(path, value);
    if (exposed !== null) warnings.set(path, plaintextText(JSON.stringify(path), exposed));
  }
  for (const [path, value] of filesOf(content))
    if (!content.values.has(path)) for (const text of plaintextWarnings(path, value, context)) warnings.set(text, text);
  return warnings;
}

/** The warnings that a plan gives for a plain file, but cannot give for an encrypted one. They quote nothing. */
function plaintextWarnings(path: string, value: Uint8Array, { envFrom }: WarningContext): string[] {
  const format = envFrom.includes(path) ? 'dotenv' : undefined;
  // Only `sops set` stores a literal `\n`. Such a value was never written in a dotenv dialect, and arrives as it was set.
  const exact = literalEscapesOf(value) ?? {};
  return valueWarnings({ key: path, value, secret: true, format }).flatMap(({ line, message }) =>
    line in exact ? [] : `${JSON.stringify(path)}, line ${line} after decryption: ${message}`,
  );
}
