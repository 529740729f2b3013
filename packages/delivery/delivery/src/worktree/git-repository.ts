import { nodeEnvironment, nodeFs, nodePath } from '../node-modules.ts';
import { gitBytes, gitFields, runGit } from './run-git.ts';
import { unfinishedOperation } from './unfinished.ts';

export interface IndexEntry {
  readonly kind: 'file' | 'link' | 'submodule';
  /** The hash of the file's blob, or of the submodule's commit. */
  readonly hash: string;
  readonly isUnmerged: boolean;
  /** The flag that stops git from comparing the file with the index. */
  readonly flag: 'skip-worktree' | 'assume-unchanged' | null;
  /** True if git sees a local edit, which includes a deleted file. */
  isEdited: boolean;
}

/** The attributes with which git converts a file when it checks the file out. */
export type Attributes = Partial<Record<'filter' | 'ident' | 'working-tree-encoding', string>>;

const kinds: Readonly<Record<string, IndexEntry['kind']>> = { 120000: 'link', 160000: 'submodule' };

/**
 * One repository or submodule, as git reports it. Paths are relative to its root. The constructor and each method run git a fixed number
 * of times, for any number of paths, and throw `GitError` if it fails.
 */
export class GitRepository {
  readonly root: string;
  /** Null before the first commit. */
  readonly head: string | null;
  readonly index: Map<string, IndexEntry> = new Map();
  readonly #gitDirectory: string;

  constructor(root: string) {
    this.root = root;
    const output = runGit(root, ['rev-parse', '--absolute-git-dir', '--verify', '--quiet', 'HEAD'], {
      mayFindNothing: true,
    });
    const [gitDirectory = '', head] = output.split('\n');
    this.#gitDirectory = gitDirectory;
    this.head = head || null;
    for (const line of gitFields(root, ['ls-files', '-z', '-v', '--stage', '--modified'])) this.#take(line);
  }

  /** True if the files of the commit were never written, as after `git clone --no-checkout` or a checkout that failed. */
  lacksCheckout(): boolean {
    return this.head !== null && this.index.size === 0 && runGit(this.root, ['ls-tree', this.head]).length > 0;
  }

  /** The operation that has stopped halfway, such as `merge`, and the paths that it has changed so far. */
  unfinished(): { readonly operation: string; readonly paths: readonly string[] } | null {
    const operation = this.head === null ? null : unfinishedOperation(this.root, this.#gitDirectory);
    return operation === null || this.#isCommitting() ? null : { operation, paths: this.staged() };
  }

  /** The paths whose entries in the index differ from the commit. */
  staged(): string[] {
    if (this.head === null) return [...this.index.keys()];
    const words = ['diff-index', '-z', '--cached', '--name-only', '--no-renames', '--ignore-submodules=none'];
    return gitFields(this.root, [...words, this.head, '--']);
  }

  /** Returns those of the untracked paths that git ignores. They need not exist. */
  ignored(paths: readonly string[]): ReadonlySet<string> {
    if (paths.length === 0) return new Set();
    // Git searches the whole index for each path, so it gets the index only if a sparse checkout keeps rules there.
    const needsIndex = [...this.index].some(([path, { flag }]) => flag !== null && path.endsWith('.gitignore'));
    const words = ['check-ignore', '-z', '--stdin', ...(needsIndex ? [] : ['--no-index'])];
    // The leading dot keeps git from reading a colon as the start of a pathspec's options.
    const input = paths.map((path) => `./${path}\0`).join('');
    return new Set(gitFields(this.root, words, { input, mayFindNothing: true }).map((path) => path.slice(2)));
  }

  attributes(paths: readonly string[]): ReadonlyMap<string, Attributes> {
    const found = new Map<string, Attributes>();
    if (paths.length === 0) return found;
    const words = ['check-attr', '-z', '--stdin', 'filter', 'ident', 'working-tree-encoding'];
    const fields = gitFields(this.root, words, { input: paths.map((path) => `${path}\0`).join('') });
    for (let at = 0; at < fields.length; at += 3) {
      const [path = '', name = '', value = ''] = fields.slice(at, at + 3);
      if (value !== 'unspecified' && value !== 'unset') found.set(path, { ...found.get(path), [name]: value });
    }
    return found;
  }

  /** The names of the filters that have a command in git's configuration. */
  configuredFilters(): ReadonlySet<string> {
    const words = ['config', '-z', '--get-regexp', '^filter\\..*\\.(smudge|clean|process)$'];
    const settings = gitFields(this.root, words, { mayFindNothing: true });
    return new Set(settings.flatMap((setting) => /^filter\.(.*)\.\w+\n./.exec(setting)?.[1] ?? []));
  }

  /** Returns the content that a checkout would give each of these tracked files now. No path may contain a newline. */
  checkedOut(paths: readonly string[]): Uint8Array[] {
    const hashes = paths.map((path) => this.index.get(path)?.hash ?? '');
    const input = paths.map((path, at) => `${hashes[at]} ${path}\n`).join('');
    // Git would report the size before the filter, so the line with the next hash ends each file.
    const output = Buffer.from(gitBytes(this.root, ['cat-file', '--batch=%(objectname)', '--filters'], { input }));
    let end = -1;
    return hashes.map((hash, at) => {
      const start = end + `\n${hash}\n`.length;
      end = at === hashes.length - 1 ? output.length - 1 : output.indexOf(`\n${hashes[at + 1]}\n`, start);
      return output.subarray(start, end);
    });
  }

  /** A line is `TAG MODE HASH STAGE`, a tab and the path. An edited file has a second line, with the tag `C`. */
  #take(line: string): void {
    const tab = line.indexOf('\t');
    const [tag = '', mode = '', hash = '', stage] = line.slice(0, tab).split(' ');
    const path = line.slice(tab + 1);
    const flag = /s/i.test(tag) ? 'skip-worktree' : /[a-z]/.test(tag) ? 'assume-unchanged' : null;
    const entry = this.index.get(path) ?? {
      kind: kinds[mode] ?? 'file',
      hash,
      isUnmerged: stage !== '0',
      flag,
      isEdited: false,
    };
    entry.isEdited ||= /c/i.test(tag);
    this.index.set(path, entry);
  }

  /** True in a hook of a commit in this repository, which finishes the operation. Git gives such a hook the path of the index. */
  #isCommitting(): boolean {
    const index = nodeEnvironment()['GIT_INDEX_FILE'];
    if (index === undefined) return false;
    // Git starts a hook in the root of its repository, but the hook may change to a subdirectory.
    const isInside = nodePath().join(nodePath().resolve(), '/').startsWith(nodePath().join(this.root, '/'));
    const directory = nodePath().resolve(isInside ? this.root : '.', index, '..');
    return (
      nodeFs().existsSync(directory) && nodeFs().realpathSync(directory) === nodePath().resolve(this.#gitDirectory)
    );
  }
}
