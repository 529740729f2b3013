import { nodeFs, nodePath } from '../node-modules.ts';
import type { ProblemReason } from '../plan-types.ts';
import type { GitRepository, IndexEntry } from './git-repository.ts';

/** Why a path of the working tree cannot stand for the commit. */
export interface Refusal {
  readonly reason: ProblemReason;
  /** The cause and the remedy. It continues a sentence that starts with the path. */
  readonly text: string;
}

/** A path that git has left out, replaced or left unfinished. It includes everything below that path. */
export interface Gap extends Refusal {
  /** Absolute. */
  readonly path: string;
  readonly isDirectory: boolean;
}

const updateSubmodules = 'run git submodule update --init --recursive';

export const absentSubmodule: Refusal = {
  reason: 'submodule',
  text: `is a submodule that is not checked out; ${updateSubmodules}`,
};

export function staleSubmodule(head: string | null, recorded: string): Refusal {
  return {
    reason: 'submodule',
    text: `is a submodule at commit ${head?.slice(0, 7) ?? 'none'}, but its repository records ${recorded.slice(0, 7)}; ${updateSubmodules}, or, to use that commit on purpose, stage the submodule with git add`,
  };
}

export function unreadableRepository(problem: string): Refusal {
  return { reason: 'submodule', text: `is a repository that git cannot read (${problem}); clone it again` };
}

/** Finds the gaps of one repository, apart from the state of its submodules. */
export function gapsOf(repository: GitRepository): Gap[] {
  const { root, index } = repository;
  if (repository.lacksCheckout()) {
    const text = 'is a repository whose files git has not checked out; run git checkout HEAD -- . in it';
    return [{ path: root, isDirectory: true, reason: 'not-checked-out', text }];
  }
  const gaps = new Map<string, Gap>();
  const { operation, paths = [] } = repository.unfinished() ?? {};
  for (const name of paths) {
    const text = `is changed by an unfinished git ${operation}; run git ${operation} --continue or git ${operation} --abort`;
    const isDirectory = index.get(name)?.kind === 'submodule';
    gaps.set(name, { path: nodePath().join(root, name), isDirectory, reason: 'unmerged', text });
  }
  for (const [name, entry] of index) {
    if (!entry.isUnmerged && entry.flag === null && entry.kind !== 'link') continue;
    const gap = gapOf(nodePath().join(root, name), entry);
    if (gap !== null) gaps.set(name, gap);
  }
  return [...gaps.values()];
}

function gapOf(path: string, { kind, flag, isUnmerged, isEdited }: IndexEntry): Gap | null {
  const isDirectory = kind === 'submodule';
  if (isUnmerged) {
    const text = 'has an unresolved merge conflict; resolve it, and run git add';
    return { path, isDirectory, reason: 'unmerged', text };
  }
  const stats = attempt(() => nodeFs().lstatSync(path));
  if (flag !== null && stats === null) {
    const text =
      flag === 'skip-worktree'
        ? 'is left out by a sparse checkout or by skip-worktree; run git sparse-checkout disable, or git update-index --no-skip-worktree and git restore'
        : 'is missing, but marked as assume-unchanged; run git update-index --no-assume-unchanged on it';
    // The target of a link that is left out is unknown.
    return { path, isDirectory: kind !== 'file', reason: 'sparse-checkout', text };
  }
  if (kind !== 'link' || isEdited || stats?.isFile() !== true) return null;
  const target = attempt(() => nodeFs().statSync(nodePath().resolve(path, '..', nodeFs().readFileSync(path, 'utf8'))));
  const text =
    'is a symbolic link that git has checked out as a text file; run git config core.symlinks true, and check it out again';
  return { path, isDirectory: target?.isFile() !== true, reason: 'placeholder', text };
}

function attempt<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
