import type { Target } from '../repository/repository-types.ts';
import { coverOf, Inspection, type Findings, type Reading } from '../worktree/inspection.ts';
import type { WorkTree } from '../worktree/work-tree.ts';
import { withoutPlaintext } from './target-secrets.ts';

/** A target as the disk has it. */
export interface LoadedTarget {
  readonly target: Target;
  readonly reading: Reading;
  readonly requiresEncryption: (path: string) => boolean;
}

/** Compares the targets with the commit, and checks their secrets. */
export function inspectTargets(tree: WorkTree, loaded: readonly LoadedTarget[]): Target[] {
  const inspection = new Inspection(
    tree,
    loaded.map(({ reading }) => reading),
  );
  return loaded.map(({ target, reading, requiresEncryption }) =>
    withoutPlaintext(withFindings(target, inspection.findingsOf(reading)), requiresEncryption),
  );
}

/**
 * Applies the comparison with the commit to a target. A refused path becomes a problem, and its key is neither planned nor pruned.
 * A generated file and a private key become secrets.
 */
function withFindings(target: Target, { refused, generated, privateKeys, warnings }: Findings): Target {
  const { prefix } = target;
  const isRefused = coverOf(refused);
  const isHidden = (path: string): boolean => generated.has(path) || privateKeys.has(path);
  return {
    ...target,
    generated,
    privateKeys,
    warnings,
    files: new Map([...target.files].filter(([path]) => !isRefused(path))),
    problems: [
      ...refused.map(({ path, message, reason }) => ({ key: prefix + (path ?? ''), message, reason })),
      // A placeholder may also be binary or a broken link, which is only a symptom.
      ...target.problems.filter(({ key }) => !isRefused(key.slice(prefix.length))),
    ],
    isExcluded: (path) => isRefused(path) || target.isExcluded(path),
    isSecret: (path) => isHidden(path) || target.isSecret(path),
    check: (path, value, options) => target.check(path, value, isHidden(path) ? { secret: true } : options),
  };
}
