import { nodeFs, nodePath } from '../node-modules.ts';
import type { Plan, PlanEntry } from '../plan-types.ts';
import { withGit } from './inspection.ts';
import { isPlainPrivateKey } from './stray-secrets.ts';
import type { WorkTree } from './work-tree.ts';

/** Returns those of the files, which need not exist, that git ignores. */
export type FindIgnored = (files: readonly string[]) => ReadonlySet<string>;

export interface PlannedDirectories {
  readonly plan: Plan;
  /** The directories that the files came from, as `findIgnored` takes them. Each ends with a slash. */
  readonly directories: readonly string[];
}

/**
 * Marks the keys whose files are gone or excluded, and would be ignored by git, because a plan would otherwise print their stored
 * values. It hides private keys too. It returns the plans in order, and asks git once for all of them.
 */
export function markGoneGenerated(planned: readonly PlannedDirectories[], findIgnored: FindIgnored): Plan[] {
  const filesOf = ({ plan, directories }: PlannedDirectories, { key, file }: PlanEntry): string[] =>
    file === null ? directories.map((directory) => directory + key.slice(plan.prefix.length)) : [];
  const ignored = findIgnored(planned.flatMap((each) => each.plan.entries.flatMap((entry) => filesOf(each, entry))));
  return planned.map((each) => {
    const entries = each.plan.entries.map((entry): PlanEntry =>
      filesOf(each, entry).some((file) => ignored.has(file)) ? { ...entry, secret: true, generated: true } : entry,
    );
    return hidePrivateKeys({ ...each.plan, entries });
  });
}

/** Marks the entries whose file or stored value holds a private key. */
export function hidePrivateKeys(plan: Plan): Plan {
  const entries = plan.entries.map((entry): PlanEntry => {
    const hasKey = [entry.file, entry.stored?.value].some((value) => !!value && isPlainPrivateKey(entry.key, value));
    return hasKey ? { ...entry, secret: true, hasPrivateKey: true } : entry;
  });
  return { ...plan, entries };
}

/** The files are relative to `directory`. */
export function findIgnoredIn(tree: WorkTree, directory: string): FindIgnored {
  return (files) => {
    // The names come from an apply record, which any writer of the prefix can fill.
    const possible = files.filter((file) => !file.includes('\0'));
    const paths = new Map(possible.map((file) => [file, realPathOf(nodePath().resolve(directory, file))]));
    const ignored = withGit(() => tree.ignored(paths.values()));
    return new Set([...paths].flatMap(([file, path]) => (ignored.has(path) ? file : [])));
  };
}

/** Resolves the symbolic links in the part of the path that exists. */
function realPathOf(path: string): string {
  try {
    return nodeFs().realpathSync(path);
  } catch {
    const directory = nodePath().dirname(path);
    return directory === path ? path : nodePath().join(realPathOf(directory), nodePath().basename(path));
  }
}
