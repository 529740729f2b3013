import { violationText } from '@skerry/protocol';
import { encryptionWarnings, plaintextIn, plaintextText } from '../encrypted/findings.ts';
import { leakText } from '../encrypted/leaks.ts';
import { findPlainCopies } from '../encrypted/plain-copies.ts';
import type { Problem } from '../plan-types.ts';
import { targetWarnings } from '../value-warnings.ts';
import type { Repository, Target } from './repository-types.ts';
import type { TargetCheck } from './run-types.ts';

/** Checks the syntax of all files, and the repository's schemas. It needs no cluster, and so does not know the operators' schemas. */
export function checkRepository({ targets }: Repository): TargetCheck[] {
  const secretSources = new Set(
    targets.flatMap(({ sources, isSecret }) =>
      [...sources].flatMap(([path, source]) => (isSecret(path) ? source : [])),
    ),
  );
  return targets.map((target) => {
    const files = Array.from(target.files, ([path, value]) => ({
      path,
      value,
      source: target.sources.get(path) ?? path,
    }));
    const { prefix } = target;
    const entries = files.map(({ path, value }) => ({ key: prefix + path, file: value, stored: null }));
    const { originals } = findPlainCopies(target.files, { prefix, entries });
    // Without a cluster, it is unknown whether such a file is already stored.
    const exposed = files.flatMap(({ path, value, source }): Problem[] => {
      const [key, found] = [prefix + path, plaintextIn(path, value)];
      const leak = target.isDeclared?.(path)
        ? null
        : leakText({ name: source, path, value, original: originals.get(key) });
      const message = found ? plaintextText(source, found) : leak;
      return message === null ? [] : [{ key, message, reason: 'plaintext' }];
    });
    const problems = [...target.problems, ...exposed, ...checkFiles(target)];
    const warnings = [
      ...(target.warnings ?? []),
      ...files.flatMap(({ path, value, source }) => encryptionWarnings(source, path, value)),
      ...targetWarnings(target, problems, secretSources),
    ];
    return { target, problems, warnings };
  });
}

/** No message quotes a file whose key is among `secrets`. */
export function checkFiles(target: Target, secrets: ReadonlySet<string> = new Set()): Problem[] {
  return [...target.files].flatMap(([path, value]) => {
    const key = target.prefix + path;
    const source = target.sources.get(path) ?? key;
    return target.check(path, value, { secret: secrets.has(key) }).map((violation) => {
      // The text names no target, so that the mistake of a shared file can be shown once.
      const schema = target.schemas.find(({ pattern }) => violation.schema === target.prefix + pattern);
      const name = schema?.file ?? schema?.pattern ?? violation.schema;
      const line = violation.line === null ? '' : `, line ${violation.line}`;
      const message =
        name === '' ? `${source}${line}: ${violation.message}` : violationText(source, { ...violation, schema: name });
      return { key, message, violation };
    });
  });
}
