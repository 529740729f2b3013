/* The only module that starts git. It shields git's results from the caller's environment, and from settings that hide or reshape facts. */
import { nodeChildProcess, nodeEnvironment, nodePath } from '../node-modules.ts';

/** Git is not installed, or has failed. The message is the first line of its complaint. */
export class GitError extends Error {}

export interface GitCall {
  readonly input?: string;
  /** If true, exit code 1 is a result and not a failure, as when `git check-ignore` matches nothing. */
  readonly mayFindNothing?: boolean;
}

export interface GitResult {
  /** Null if git could not be run, or was killed. */
  readonly status: number | null;
  readonly out: string;
  readonly problem: string;
}

const outputBytesMax = 2 ** 28;
const timeoutMs = 120_000;

/**
 * The only variables of git that it inherits. They locate its programs and its configuration, which holds `safe.directory` and the
 * filters. The others, such as the `GIT_DIR` of a hook, select another repository, index or history, or change how paths match.
 */
const inherited = /^GIT_(?:EXEC_PATH|CONFIG_\w+)$/i;

/**
 * These override every configuration file, also in submodules. The settings that describe how the files were checked out still apply:
 * filters, line endings, symbolic links and ignore rules.
 */
const fixedSettings = [
  // Each of these lets git overlook an edit or a new file.
  'core.fsmonitor=',
  'core.untrackedCache=false',
  'core.trustctime=true',
  'core.checkStat=default',
  'status.showUntrackedFiles=all',
  'sparse.expectFilesOutsideOfPatterns=false',
  // A key has no mode, so another mode is no edit.
  'core.fileMode=false',
  // Attributes come from the checked-out files, and commits are the ones that every other clone sees.
  'attr.tree=',
  'core.useReplaceRefs=false',
  // Otherwise `git rev-parse` fails for a name that both a branch and a ref of git's own have.
  'core.warnAmbiguousRefs=false',
].flatMap((setting) => ['-c', setting]);

function optionsFor(root: string): { cwd: string; env: NodeJS.ProcessEnv; maxBuffer: number; timeout: number } {
  const own = Object.entries(nodeEnvironment()).filter(([name]) => !/^GIT_/i.test(name) || inherited.test(name));
  const env = {
    ...Object.fromEntries(own),
    // This overrides `core.worktree` and `core.bare`. `GIT_DIR` stays unset, because git would then skip its check of the owner.
    GIT_WORK_TREE: root,
    // With a damaged `.git`, git would otherwise report on the repository around it.
    GIT_CEILING_DIRECTORIES: nodePath().dirname(root),
    GIT_GRAFT_FILE: '',
    // A partial clone would fetch a commit that it lacks, and `git status` would write to the index.
    GIT_NO_LAZY_FETCH: '1',
    GIT_OPTIONAL_LOCKS: '0',
    LC_ALL: 'C',
  };
  return { cwd: root, env, maxBuffer: outputBytesMax, timeout: timeoutMs };
}

function complaintIn(stderr: string): string | undefined {
  return /^(?:fatal|error): .*/m.exec(stderr)?.[0];
}

function problemOf(
  status: number | null,
  stderr: string,
  error: (Error & { code?: unknown }) | null | undefined,
): string {
  if (error?.code === 'ENOENT') return 'git is not installed';
  if (status !== null) return complaintIn(stderr) ?? `git exited with ${status}`;
  return `git did not finish: ${typeof error?.code === 'string' ? error.code : 'it was killed or timed out'}`;
}

/** Runs git in the repository at `root`, and throws `GitError` if it fails. It fetches nothing, and leaves the index as it is. */
export function gitBytes(
  root: string,
  words: readonly string[],
  { input = '', mayFindNothing }: GitCall = {},
): Uint8Array {
  const options = { ...optionsFor(root), input };
  const { status, stdout, stderr, error } = nodeChildProcess().spawnSync('git', [...fixedSettings, ...words], options);
  // Git exits with 0 after the failure of a filter that is not marked as required.
  const hasFilterFailed = words.includes('--filters') && complaintIn(String(stderr)) !== undefined;
  if ((status === 0 || (status === 1 && mayFindNothing === true)) && !hasFilterFailed) return stdout;
  throw new GitError(problemOf(status, String(stderr), error));
}

/** Runs git like `gitBytes`, and returns its output as text. */
export function runGit(root: string, words: readonly string[], call?: GitCall): string {
  return Buffer.from(gitBytes(root, words, call)).toString();
}

/** Runs a command that was given `-z`, and returns the fields of its output. */
export function gitFields(root: string, words: readonly string[], call?: GitCall): string[] {
  return runGit(root, words, call).split('\0').slice(0, -1);
}

/** Runs git like `runGit`, but without blocking the connections to a cluster. It never rejects. */
export function git(root: string, words: readonly string[], input?: Uint8Array | string): Promise<GitResult> {
  return new Promise((resolve) => {
    const all = [...fixedSettings, ...words];
    const child = nodeChildProcess().execFile('git', all, optionsFor(root), (error, out, stderr) => {
      const status = error === null ? 0 : typeof error.code === 'number' ? error.code : null;
      resolve({ status, out, problem: problemOf(status, stderr, error) });
    });
    // If git exits without reading its input, its status reports the failure.
    child.stdin?.on('error', () => {}).end(input);
  });
}
