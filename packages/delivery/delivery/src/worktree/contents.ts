import { equalBytes } from '@skerry/base';
import { recognize } from '../encrypted/findings.ts';
import { nodeCrypto } from '../node-modules.ts';
import type { Refusal } from './gaps.ts';
import type { Attributes, GitRepository, IndexEntry } from './git-repository.ts';
import { GitError } from './run-git.ts';
import { hasConflictMarkers } from './unfinished.ts';

/* Compares the content of tracked files with the commit, to tell a local edit from the work of git. */

/** What git has done to a file. `conversion` continues the sentence "git has converted these files …". */
export type ContentFinding = Refusal | { readonly conversion: string };

/** The files that stand in for content which a filter keeps elsewhere or encrypts. They are recognized without git. */
const placeholders: readonly (readonly [RegExp, string])[] = [
  [
    /^version https:\/\/(?:git-lfs|hawser)\.github\.com\/spec\/v1\r?\n(?:ext-.*\r?\n)*oid /,
    'is a Git LFS pointer; install Git LFS, and run git lfs pull',
  ],
  [/^\0GITCRYPT\0/, 'is locked by git-crypt; run git-crypt unlock'],
  [/^\/annex\/objects\/\S+--\S+\r?\n?$/, 'is a git-annex pointer; run git annex get'],
];
const placeholderBytesMax = 1_024;
const lineEndings = 'to other line endings (see core.autocrlf, core.eol and .gitattributes)';
const conflictMarkers: Refusal = {
  reason: 'unmerged',
  text: 'differs from the commit, and has conflict markers; resolve the conflict, or commit the file if the markers belong in it',
};

export function placeholderOf(bytes: Uint8Array): Refusal | null {
  const start = Buffer.from(bytes.subarray(0, placeholderBytesMax)).toString('latin1');
  const text = placeholders.find(([pattern]) => pattern.test(start))?.[1];
  return text === undefined ? null : { reason: 'placeholder', text };
}

/** Examines files of one repository, by their paths in it. Untracked files have no finding, and local edits only for conflict markers. */
export function examineContents(
  repository: GitRepository,
  files: ReadonlyMap<string, Uint8Array>,
): Map<string, ContentFinding> {
  const findings = new Map<string, ContentFinding>();
  const unedited = [...files].flatMap(([name, bytes]) => {
    const entry = repository.index.get(name);
    return entry?.kind === 'file' && !entry.isEdited ? { name, bytes, entry } : [];
  });
  const attributes = repository.attributes(unedited.map(({ name }) => name));
  const unfiltered: Unfiltered[] = [];
  for (const { name, bytes, entry } of unedited) {
    const own = attributes.get(name) ?? {};
    const isExact = isBlob(bytes, entry);
    const isEqual = isExact || isBlob(withoutCarriageReturns(bytes), entry);
    const finding = isEqual ? { conversion: lineEndings } : differenceOf(entry, own);
    if (!isExact && finding !== null) findings.set(name, finding);
    // A missing file of LFS shows as a pointer, and a file that age or SOPS encrypted is meant to stay as it was committed.
    const { filter = 'lfs' } = own;
    if (isEqual && filter !== 'lfs' && bytes.length > 0 && recognize(name, bytes) === null)
      unfiltered.push({ name, bytes, filter });
  }
  for (const [name, refusal] of skippedFilters(repository, unfiltered)) findings.set(name, refusal);
  for (const name of uncommittedConflicts(repository, files)) findings.set(name, conflictMarkers);
  return findings;
}

/** After `git add` or `git reset`, only the markers show a conflict of `git stash pop`, `git merge --squash` or `git apply --3way`. */
function uncommittedConflicts(repository: GitRepository, files: ReadonlyMap<string, Uint8Array>): string[] {
  const marked = [...files].flatMap(([name, bytes]) => (hasConflictMarkers(bytes) ? name : []));
  const staged = new Set(marked.length === 0 ? [] : repository.staged());
  return marked.filter((name) => staged.has(name) || repository.index.get(name)?.isEdited === true);
}

/** Explains a file that differs from its blob, although git reports no edit. */
function differenceOf({ flag }: IndexEntry, attributes: Attributes): ContentFinding | null {
  if (flag !== null) {
    const text = `differs from the commit, but is marked as ${flag}, so it may be outdated; run git update-index --no-${flag} on it, which makes it an ordinary edit`;
    return { reason: 'hidden-edit', text };
  }
  const { filter, ident, 'working-tree-encoding': encoding } = attributes;
  if (filter === 'lfs') return null;
  if (filter !== undefined) return { conversion: `with the filter "${filter}"` };
  if (encoding !== undefined) return { conversion: `to the encoding ${encoding}` };
  return { conversion: ident === undefined ? lineEndings : 'by expanding $Id$' };
}

/** A file that has a filter, but still equals its blob. */
interface Unfiltered {
  readonly name: string;
  readonly bytes: Uint8Array;
  readonly filter: string;
}

/** Git silently checks out the blob itself if a filter is not configured or fails. Only the filter can show that it changes nothing. */
function skippedFilters(repository: GitRepository, files: readonly Unfiltered[]): Map<string, Refusal> {
  const refusals = new Map<string, Refusal>();
  if (files.length === 0) return refusals;
  const refuse = ({ name, filter }: Unfiltered, rest: string): unknown =>
    refusals.set(name, { reason: 'placeholder', text: `needs the git filter "${filter}", which ${rest}` });
  const again = 'delete the file, and run git restore on it';
  const configured = repository.configuredFilters();
  for (const file of files.filter(({ filter }) => !configured.has(filter)))
    refuse(
      file,
      `is not configured; set it up, ${again}. If the file is right without it, run git config filter.${file.filter}.smudge cat`,
    );
  const testable = files.filter(({ name, filter }) => configured.has(filter) && !name.includes('\n'));
  try {
    const expected = testable.length === 0 ? [] : repository.checkedOut(testable.map(({ name }) => name));
    for (const [at, file] of testable.entries())
      if (!equalBytes(file.bytes, expected[at] as Uint8Array)) refuse(file, `has not run on it; ${again}`);
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    for (const file of testable) refuse(file, `cannot be run (${error.message}); repair it, ${again}`);
  }
  return refusals;
}

function isBlob(bytes: Uint8Array, { hash }: IndexEntry): boolean {
  const digest = nodeCrypto().createHash(hash.length === 40 ? 'sha1' : 'sha256');
  return digest.update(`blob ${bytes.length}\0`).update(bytes).digest('hex') === hash;
}

function withoutCarriageReturns(bytes: Uint8Array): Uint8Array {
  return bytes.filter((byte, at) => byte !== 0x0d || bytes[at + 1] !== 0x0a);
}
