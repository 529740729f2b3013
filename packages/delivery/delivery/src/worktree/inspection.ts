import { recognize } from '../encrypted/findings.ts';
import { DeliveryError } from '../errors.ts';
import { nodePath } from '../node-modules.ts';
import type { ProblemReason } from '../plan-types.ts';
import { listText } from '../rollout/records/reasons.ts';
import { examineContents, placeholderOf, type ContentFinding } from './contents.ts';
import type { Gap, Refusal } from './gaps.ts';
import type { GitRepository } from './git-repository.ts';
import { GitError } from './run-git.ts';
import { isPlainPrivateKey, Siblings, stemOf } from './stray-secrets.ts';
import { relativePath, type WorkTree } from './work-tree.ts';

/** A file that was read from the disk. */
export interface ReadFile {
  /** The path to display. */
  readonly name: string;
  /** The real path. */
  readonly path: string;
  readonly bytes: Uint8Array;
}

/** A directory whose files become keys. It may be missing from the disk. */
export interface ReadDirectory {
  /** The path to display, which is empty or ends with a slash. */
  readonly name: string;
  /** The real path. */
  readonly path: string;
  /** What precedes the paths of its files below the prefix. It is empty, except for a linked subdirectory. */
  readonly base: string;
}

/** Everything that was read for one prefix. */
export interface Reading {
  readonly directories: readonly ReadDirectory[];
  /** By path below the prefix. */
  readonly files: ReadonlyMap<string, ReadFile>;
  /** The files that were read but become no keys, such as schemas. */
  readonly others: readonly ReadFile[];
  readonly isExcluded: (path: string) => boolean;
  /** True of a path that the option `generated` matches. */
  readonly isDeclared: (path: string) => boolean;
}

export interface RefusedPath {
  /** Below the prefix. The path of a directory is empty or ends with a slash. It is null for one of the other files. */
  readonly path: string | null;
  readonly reason: ProblemReason;
  readonly message: string;
}

export interface Findings {
  readonly refused: readonly RefusedPath[];
  /** The paths below the prefix whose files git ignores. */
  readonly generated: ReadonlySet<string>;
  /** The paths below the prefix whose files hold a private key. */
  readonly privateKeys: ReadonlySet<string>;
  readonly warnings: readonly string[];
}

const strayRemedy = `move it elsewhere, or exclude it. To store it unencrypted, match it with --generated or the manifest's "generated"`;

/** Compares what was read with the commit (I30). It asks git about the files of all prefixes together. */
export class Inspection {
  readonly #tree: WorkTree;
  readonly #siblings = new Siblings();
  readonly #ignored: ReadonlySet<string>;
  /** Real paths. */
  readonly #privateKeys = new Set<string>();
  /** By real path. */
  readonly #contents = new Map<string, ContentFinding>();

  constructor(tree: WorkTree, readings: readonly Reading[]) {
    this.#tree = tree;
    const files = new Map(
      readings.flatMap((reading) => [...reading.files.values(), ...reading.others].map((file) => [file.path, file])),
    );
    const byRepository = new Map<GitRepository, Map<string, Uint8Array>>();
    for (const { path, bytes } of files.values()) {
      if (isPlainPrivateKey(path, bytes)) this.#privateKeys.add(path);
      const found = tree.gapAt(path) === null ? tree.trackingOf(path) : null;
      if (found === null) continue;
      const { repository, name } = found;
      byRepository.set(repository, (byRepository.get(repository) ?? new Map<string, Uint8Array>()).set(name, bytes));
    }
    this.#ignored = withGit(() => tree.ignored(files.keys()));
    for (const [repository, contents] of byRepository)
      for (const [name, finding] of withGit(() => examineContents(repository, contents)))
        this.#contents.set(nodePath().join(repository.root, name), finding);
  }

  findingsOf(reading: Reading): Findings {
    const refused = reading.directories.flatMap((directory) => this.#gapsIn(directory, reading));
    const generated = new Set<string>();
    const privateKeys = new Set<string>();
    const conversions = new Map<string, Set<string>>();
    const isCovered = coverOf(refused);
    const others = reading.others.map((file) => [null, file] as const);
    for (const [path, file] of [...reading.files, ...others]) {
      if (path !== null && isCovered(path)) continue;
      const gap = this.#tree.gapAt(file.path);
      const finding = (gap && gapRefusal(gap, file)) ?? placeholderOf(file.bytes) ?? this.#contents.get(file.path);
      if (finding !== undefined && 'reason' in finding) refused.push(refusedPath(path, file.name, finding));
      else if (finding !== undefined)
        conversions.set(finding.conversion, (conversions.get(finding.conversion) ?? new Set<string>()).add(file.name));
      // If git fails, any file may be an ignored one, so the likely secrets are at least hidden.
      const mayBeIgnored = this.#tree.problem !== null && path !== null && this.#secretIn(file) !== null;
      if (path !== null && (this.#ignored.has(file.path) || mayBeIgnored)) generated.add(path);
      if (path !== null && this.#privateKeys.has(file.path)) privateKeys.add(path);
    }
    if (this.#tree.problem === null) refused.push(...this.#straySecrets(reading, generated));
    refused.push(
      ...this.#untrackedKeys(
        reading,
        [...privateKeys].filter((path) => !generated.has(path)),
      ),
    );
    const warnings = [...conversions].map(
      ([how, names]) => `git has converted these files ${how}, so they differ from the commit: ${listText([...names])}`,
    );
    return { refused, generated, privateKeys, warnings };
  }

  #gapsIn(directory: ReadDirectory, { isExcluded }: Reading): RefusedPath[] {
    const above = this.#tree.gapAt(directory.path);
    if (above !== null) return [refusedPath(directory.base, directory.name || './', gapRefusal(above, directory))];
    const pathOf = (path: string, isDirectory: boolean): string =>
      relativePath(directory.path, path) + (isDirectory ? '/' : '');
    const isSkipped = (path: string, isDirectory: boolean): boolean =>
      isExcluded(directory.base + pathOf(path, isDirectory));
    return this.#tree.gapsBelow(directory.path, isSkipped).map((gap) => {
      const path = pathOf(gap.path, gap.isDirectory);
      return refusedPath(directory.base + path, directory.name + path, gap);
    });
  }

  #straySecrets({ files, isDeclared }: Reading, generated: ReadonlySet<string>): RefusedPath[] {
    if (generated.size === 0) return [];
    // The encrypted file may also come from another directory of the target.
    const encrypted = new Map(
      [...files].flatMap(([path, { name, bytes }]) => (recognize(path, bytes) ? [[stemOf(path), name] as const] : [])),
    );
    return [...generated].flatMap((path) => {
      const file = files.get(path) as ReadFile;
      const secret = isDeclared(path) ? null : this.#secretIn(file, encrypted.get(stemOf(path)));
      if (secret === null) return [];
      const text = `is ignored by git, and ${secret}; ${strayRemedy}`;
      return refusedPath(path, file.name, { reason: 'ignored-secret', text });
    });
  }

  /** A key that was just created is in no `.gitignore` yet. */
  #untrackedKeys({ files, isDeclared }: Reading, paths: readonly string[]): RefusedPath[] {
    return paths.flatMap((path) => {
      const file = files.get(path) as ReadFile;
      const tracking = this.#tree.trackingOf(file.path);
      if (tracking === null || tracking.repository.index.has(tracking.name) || isDeclared(path)) return [];
      const text = `is not tracked by git, and holds a private key; ${strayRemedy}`;
      return refusedPath(path, file.name, { reason: 'ignored-secret', text });
    });
  }

  #secretIn({ path, bytes }: ReadFile, encrypted?: string): string | null {
    if (recognize(path, bytes) !== null) return null;
    if (this.#privateKeys.has(path)) return 'holds a private key';
    const sibling = encrypted ?? this.#siblings.encryptedBeside(path);
    return sibling === null ? null : `may be the decrypted form of ${sibling}`;
  }
}

/** Returns a test of whether a path is refused, or lies in a refused directory. */
export function coverOf(refused: readonly RefusedPath[]): (path: string) => boolean {
  // A link that git has left out may stand for a file or a directory.
  const paths = new Set(refused.map(({ path }) => path?.replace(/\/$/, '')));
  if (paths.size === 0) return () => false;
  return (path) => paths.has('') || path.split('/').some((_, at, all) => paths.has(all.slice(0, at + 1).join('/')));
}

/** Describes a gap from the view of a path at or below it. */
export function gapRefusal(gap: Gap, { path }: { readonly path: string }): Refusal {
  if (gap.path === path) return gap;
  return { reason: gap.reason, text: `is inside ${nodePath().basename(gap.path)}/, which ${gap.text}` };
}

function refusedPath(path: string | null, name: string, { reason, text }: Refusal): RefusedPath {
  return { path, reason, message: `${name} ${text}` };
}

/** Once git has read a checkout, a later failure must not pass for a result. */
export function withGit<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    throw new DeliveryError('NO_COMMIT', `git cannot compare the files with the commit (${error.message})`);
  }
}
