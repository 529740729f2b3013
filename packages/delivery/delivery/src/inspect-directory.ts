import { patternWarnings } from '@skerry/delivery-records';
import { matchesAnyPattern } from './manifest/patterns.ts';
import { nodeFs, nodePath } from './node-modules.ts';
import type { Files, Plan } from './plan-types.ts';
import { plan, type PlanOptions } from './plan.ts';
import { unusableFiles, walkDirectory, type DirectoryOptions } from './read-directory.ts';
import { listText } from './rollout/records/reasons.ts';
import type { Store } from './store.ts';
import { findIgnoredIn, markGoneGenerated } from './worktree/generated.ts';
import { coverOf, Inspection, type Findings } from './worktree/inspection.ts';
import { WorkTree } from './worktree/work-tree.ts';

/** Options for {@link readDirectory} and {@link planDirectory}. */
export interface InspectOptions extends DirectoryOptions {
  /** Patterns of the paths that are stored although they look like unencrypted secrets. */
  readonly generated?: readonly string[] | undefined;
}

interface Inspected extends Findings {
  /** Without the refused files. */
  readonly files: Files;
  readonly tree: WorkTree;
}

/**
 * Reads the files that `skerry kv import` would import. It needs Node.js. A skipped file would look like a deleted one, so the call
 * throws `INVALID` instead of skipping any. That includes a path that git has left out or left unfinished, and an ignored secret.
 */
export function readDirectory(directory: string, options: InspectOptions = {}): Files {
  const { files, refused } = inspect(directory, options);
  if (refused.length > 0) throw unusableFiles(refused.map(({ message }) => message));
  return files;
}

/**
 * Reads a directory and plans it. Unlike {@link readDirectory}, it reports the paths that differ from the git commit as problems and
 * warnings of the plan, and marks the files that git ignores. `read.isExcluded` also protects keys from pruning.
 */
export async function planDirectory(
  db: Store,
  directory: string,
  {
    read = {},
    ...options
  }: Omit<PlanOptions, 'isExcluded' | 'isGenerated' | 'privateKeys' | 'generated'> & { readonly read?: InspectOptions },
): Promise<Plan> {
  const { prefix } = options;
  const { files, refused, generated, privateKeys, warnings, tree } = inspect(directory, read);
  const isRefused = coverOf(refused);
  const planned = await plan(db, files, {
    ...options,
    isExcluded: (path) => isRefused(path) || read.isExcluded?.(path) === true,
    isGenerated: (path) => generated.has(path),
    privateKeys,
    generated: read.generated,
  });
  const whole = {
    ...planned,
    entries: planned.entries.filter(({ key }) => !isRefused(key.slice(prefix.length))),
    problems: [
      ...refused.map(({ path, message, reason }) => ({ key: prefix + (path ?? ''), message, reason })),
      ...planned.problems,
    ],
    warnings: [...warnings, ...(planned.warnings ?? [])],
  };
  return markGoneGenerated([{ plan: whole, directories: ['./'] }], findIgnoredIn(tree, directory))[0] ?? whole;
}

function inspect(directory: string, options: InspectOptions): Inspected {
  const { isExcluded = () => false, generated: patterns = [] } = options;
  const walked = walkDirectory(directory, options);
  const root = nodeFs().realpathSync(directory);
  const tree = new WorkTree(root);
  const directories = [{ base: '', path: root }, ...walked.links].map((each) => ({
    ...each,
    name: nodePath().join(directory, '/', each.base),
  }));
  const reading = { directories, files: walked.files, others: [], isExcluded, isDeclared: matchesAnyPattern(patterns) };
  const { refused, generated, privateKeys, warnings } = new Inspection(tree, [reading]).findingsOf(reading);
  const isRefused = coverOf(refused);
  const unusable = [...walked.problems].flatMap(([path, message]) => (isRefused(path) ? [] : message));
  if (unusable.length > 0) throw unusableFiles([...refused.map(({ message }) => message), ...unusable]);
  const files = new Map(
    [...walked.files].flatMap(([path, { bytes }]) => (isRefused(path) ? [] : [[path, bytes] as const])),
  );
  const ignored = [...generated].filter((path) => files.has(path));
  const notes = [...warnings, ...patternWarnings(patterns, [...files.keys()])];
  if (tree.problem !== null)
    notes.push(`the files were not compared with their commit, because git failed (${tree.problem})`);
  else if (ignored.length > 0)
    notes.push(`git ignores these files, but they become keys unless --exclude matches them: ${listText(ignored)}`);
  return { files, refused, generated, privateKeys, warnings: notes, tree };
}
