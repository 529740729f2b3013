import { decryptedName, encryptionOf, equivalentNames } from '@skerry/delivery-records';
import { encryptionFormats } from '@skerry/protocol';
import { plaintextIn } from '../encrypted/findings.ts';
import type { Problem } from '../plan-types.ts';
import type { Target } from '../repository/repository-types.ts';

/**
 * Removes the files that may be plaintext secrets from a target, and reports them as problems: a file that must be encrypted but is not,
 * and a plain file beside its encrypted form. A plan therefore cannot send or show them, and `--skip-schema` cannot store them.
 *
 * A SOPS file that breaks only its own rule stays, because it may already be stored. `plan` refuses it unless it is unchanged.
 */
export function withoutPlaintext(target: Target, requiresEncryption: (path: string) => boolean): Target {
  const { prefix, sources } = target;
  const problems: Problem[] = [];
  const refused = new Set<string>();
  const exposed = new Set<string>();
  for (const [path, value] of target.files) {
    const plaintext = plaintextIn(path, value)?.plaintext;
    if (plaintext !== undefined) exposed.add(path);
    if (!requiresEncryption(path) || plaintext === 'rule') continue;
    const violation = target.check(path, value).find(({ rule }) => rule === 'encryption' || rule === 'limit');
    if (violation === undefined) continue;
    const line = violation.line === null ? '' : `, line ${violation.line}`;
    const message = `${sources.get(path)}${line}: ${violation.message.replace(/^the value/, 'the file')}`;
    problems.push({ key: prefix + path, message, reason: 'plaintext' });
    refused.add(path);
  }
  const twins = new Set<string>();
  for (const path of [...sources.keys()].filter((each) => encryptionOf(each) !== null)) {
    const name = decryptedName(path);
    const paths = equivalentNames(path, encryptionFormats).filter((each) => sources.has(each));
    if (paths.length < 2 || twins.has(name)) continue;
    twins.add(name);
    const files = paths.map((each) => sources.get(each)).join(' and ');
    problems.push({ key: prefix + name, message: `${files} would each be delivered as ${name}; keep only one` });
    if (paths.includes(name)) refused.add(name);
  }
  if (problems.length === 0 && exposed.size === 0) return target;
  return {
    ...target,
    files: new Map([...target.files].filter(([path]) => !refused.has(path))),
    problems: [...target.problems, ...problems],
    isExcluded: (path) => refused.has(path) || target.isExcluded(path),
    isSecret: (path) => refused.has(path) || exposed.has(path) || target.isSecret(path),
    check: (path, value, options) =>
      exposed.has(path) && value === target.files.get(path)
        ? target.check(path, value, { secret: true }).filter(({ rule }) => rule !== 'encryption')
        : target.check(path, value, options),
  };
}
