import { emptyBytes } from '@skerry/base';
import type { CallOptions } from '@skerry/client';
import { encryptionOf } from '@skerry/delivery-records';
import type { Validation } from '@skerry/protocol';
import { encryptionProblem, type EncryptionProblem } from '@skerry/schemas/encrypted';
import { plaintextIn } from './encrypted/findings.ts';
import type { Store } from './store.ts';

interface FileValue {
  readonly key: string;
  readonly value: Uint8Array | null;
}

/**
 * Validates files at the node. A file that has the name of an encrypted one but is not encrypted is first replaced with an empty value.
 * If a schema then requires encryption, the plaintext is refused without leaving this process. A SOPS file with a plain value is
 * never sent, whatever its name is.
 */
export async function validateWithoutPlaintext(
  db: Store,
  values: readonly FileValue[],
  call: Omit<CallOptions, 'regions'>,
): Promise<readonly (Validation | undefined)[]> {
  const problems = plaintextProblems(values);
  const masked = values.map((each) => (problems.has(each) ? { ...each, value: emptyBytes } : each));
  const answers = await db.validate(masked, call);
  const results = new Map(values.map((each, at) => [each, answers[at]]));
  const allowed: FileValue[] = [];
  for (const [each, { line, message }] of problems) {
    const result = results.get(each);
    const violation = result?.violations.find(({ rule }) => rule === 'encryption');
    const violations = violation === undefined ? [] : [{ ...violation, line, message: `the value ${message}` }];
    if (violation === undefined && plaintextIn(each.key, each.value) === null) allowed.push(each);
    else results.set(each, { schemas: result?.schemas ?? [], secret: true, violations });
  }
  const repeated = allowed.length === 0 ? [] : await db.validate(allowed, call);
  for (const [at, each] of allowed.entries()) results.set(each, repeated[at]);
  return [...results.values()];
}

function plaintextProblems(values: readonly FileValue[]): Map<FileValue, EncryptionProblem> {
  const problems = new Map<FileValue, EncryptionProblem>();
  for (const each of values) {
    const { key, value } = each;
    const format = encryptionOf(key);
    const exposed = plaintextIn(key, value);
    if (exposed !== null) problems.set(each, exposed);
    if (exposed !== null || format === null || value === null) continue;
    const problem = encryptionProblem(value, format, key);
    // A schema may require the other format, and only the node knows that.
    if (problem !== null && encryptionProblem(value, format === 'age' ? 'sops' : 'age', key) !== null)
      problems.set(each, problem);
  }
  return problems;
}
