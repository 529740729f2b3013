import { isPlainPrivateKey } from '../worktree/stray-secrets.ts';
import { recognize } from './findings.ts';

export interface SuspectFile {
  /** The key or the file, as the message names it. */
  readonly name: string;
  readonly path: string;
  readonly value: Uint8Array;
  /** The encrypted value of which the file may be the decrypted form. */
  readonly original: string | undefined;
}

export const leakRemedy = `To store it as it is, match it with --generated or the manifest's "generated"`;

/** Explains why storing a file would probably store a secret unencrypted, or returns null. The text never quotes the file. */
export function leakText({ name, path, value, original }: SuspectFile): string | null {
  const rule = recognize(path, value)?.uncheckedRule;
  if (rule !== undefined)
    return `${name} may have a plain value, because its ${rule} cannot be evaluated; use a simpler pattern that is valid in Go. ${leakRemedy}`;
  const secret = isPlainPrivateKey(path, value)
    ? 'holds a private key'
    : original && `may be the decrypted form of ${original}`;
  if (secret === undefined) return null;
  return `${name} ${secret}, and would be stored unencrypted; encrypt it with age or SOPS, or exclude it. ${leakRemedy}`;
}
