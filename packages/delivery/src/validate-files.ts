import { emptyBytes } from '@skerry/base';
import type { CallOptions } from '@skerry/client';
import { encryptionOf, type Validation } from '@skerry/protocol';
import type { EncryptionProblem } from '@skerry/schemas/encrypted';
import type { Store } from './store.ts';

interface FileValue {
  readonly key: string;
  readonly value: Uint8Array | null;
}

/**
 * Validates files at the node. A file that has the name of an encrypted one but is not encrypted is first replaced with an empty value.
 * If a schema then requires encryption, the plaintext is refused without leaving this process.
 */
export async function validateWithoutPlaintext(
  db: Store,
  values: readonly FileValue[],
  call: Omit<CallOptions, 'regions'>,
): Promise<readonly (Validation | undefined)[]> {
  const problems = await plaintextProblems(values);
  const masked = values.map((each) => (problems.has(each) ? { ...each, value: emptyBytes } : each));
  const answers = await db.validate(masked, call);
  const results = new Map(values.map((each, at) => [each, answers[at]]));
  const allowed: FileValue[] = [];
  for (const [each, { line, message }] of problems) {
    const result = results.get(each);
    const violation = result?.violations.find(({ rule }) => rule === 'encryption');
    if (result === undefined || violation === undefined) allowed.push(each);
    else results.set(each, { ...result, violations: [{ ...violation, line, message: `the value ${message}` }] });
  }
  const repeated = allowed.length === 0 ? [] : await db.validate(allowed, call);
  for (const [at, each] of allowed.entries()) results.set(each, repeated[at]);
  return [...results.values()];
}

async function plaintextProblems(values: readonly FileValue[]): Promise<Map<FileValue, EncryptionProblem>> {
  const problems = new Map<FileValue, EncryptionProblem>();
  for (const each of values) {
    const { key, value } = each;
    const format = encryptionOf(key);
    if (format === null || value === null) continue;
    // Most plans need no parser.
    const { encryptionProblem } = await import('@skerry/schemas/encrypted');
    const problem = encryptionProblem(value, format, key);
    // A schema may require the other format, and only the node knows that.
    if (problem !== null && encryptionProblem(value, format === 'age' ? 'sops' : 'age', key) !== null)
      problems.set(each, problem);
  }
  return problems;
}
