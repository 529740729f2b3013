import { decryptedName, prefixesAbove } from '@skerry/delivery-records';
import { tooManyFiles } from '../errors.ts';
import type { Problem } from '../plan-types.ts';
import { encodingProblem, isUsableWithoutBytes, readContent, type Content } from '../read-directory.ts';
import { recordEntryBytes } from '../record.ts';
import type { Target } from '../repository/repository-types.ts';
import { walkFolder, type LinkedDirectory } from '../walk.ts';
import type { ReadDirectory, ReadFile, Reading } from '../worktree/inspection.ts';
import { relativePath } from '../worktree/work-tree.ts';
import { directoryPath } from './checkout.ts';
import type { Outline } from './expand.ts';
import type { ManifestFile } from './manifest-file.ts';
import type { IsExcluded } from './patterns.ts';
import { substitute } from './templates.ts';

interface Listing {
  /** The files of one directory by path. A string says why a file or a subdirectory cannot be used. */
  readonly contents: ReadonlyMap<string, Content | string>;
  readonly links: readonly LinkedDirectory[];
}

interface Merged {
  readonly contents: ReadonlyMap<string, { readonly source: string; readonly content: Content | string }>;
  readonly directories: readonly ReadDirectory[];
}

interface FileRules {
  readonly isExcluded: IsExcluded;
  readonly bytes: boolean;
}

interface ReaderOptions {
  readonly valueBytesMax: number;
  readonly onProgress: ((count: number) => void) | undefined;
}

interface TargetFiles extends Pick<
  Target,
  'files' | 'sources' | 'directories' | 'problems' | 'executables' | 'isExcluded'
> {
  readonly reading: Pick<Reading, 'directories' | 'files' | 'isExcluded'>;
}

/** Reads the files of targets. Targets that share a file share its content, which is read once. */
export class FileReader {
  readonly #manifest: ManifestFile;
  readonly #options: ReaderOptions;
  /** By exclusion and real path. */
  readonly #listings = new Map<IsExcluded, Map<string, Listing>>();
  /** By real path. */
  readonly #contents = new Map<string, Content | string>();

  constructor(manifest: ManifestFile, options: ReaderOptions) {
    this.#manifest = manifest;
    this.#options = options;
  }

  read({ prefix, entry, variables }: Outline, { isExcluded, bytes }: FileRules): TargetFiles {
    const directories = entry.from.map((path) => directoryPath(substitute(path, variables)));
    const files = new Map<string, Uint8Array>();
    const sources = new Map<string, string>();
    const executables: string[] = [];
    const problems: Problem[] = [];
    const unusable = new Set<string>();
    const merged = this.#merge(directories, isExcluded);
    const read = new Map<string, ReadFile>();
    for (const [path, { source, content }] of merged.contents) {
      sources.set(path, source);
      if (typeof content !== 'string') read.set(path, { name: source, path: content.path, bytes: content.bytes });
      if (typeof content !== 'string' && (bytes || isUsableWithoutBytes(path, content))) {
        files.set(path, content.bytes);
        if (content.isExecutable) executables.push(path);
        continue;
      }
      const reason = typeof content === 'string' ? content : encodingProblem(content.bytes, 'set "bytes: true"');
      problems.push({ key: prefix + path, message: `${source}: ${reason}; to leave it out, add it to "exclude"` });
      unusable.add(path).add(`${path}/`);
    }
    problems.push(...clashes(prefix, sources));
    const { valueBytesMax } = this.#options;
    if ([...sources.keys()].reduce((sum, path) => sum + recordEntryBytes(path), 0) > valueBytesMax)
      problems.push({ key: prefix, message: `${directories.join(', ')}: ${tooManyFiles(valueBytesMax).message}` });
    const isUnusable = (path: string): boolean =>
      unusable.size > 0 && ['', path, ...prefixesAbove(path)].some((each) => unusable.has(each));
    return {
      files,
      sources,
      directories,
      problems,
      executables,
      isExcluded: (path) => isUnusable(path) || isExcluded(path),
      reading: { directories: merged.directories, files: read, isExcluded: withoutKeepFiles(isExcluded) },
    };
  }

  /** A later directory replaces a file of the same name. */
  #merge(names: readonly string[], isExcluded: IsExcluded): Merged {
    const contents = new Map<string, { source: string; content: Content | string }>();
    const directories: ReadDirectory[] = [];
    const listings = this.#listings.get(isExcluded) ?? new Map<string, Listing>();
    this.#listings.set(isExcluded, listings);
    for (const directory of names) {
      const found = this.#manifest.checkout.resolve(directory);
      if (found.kind !== 'directory') continue;
      const name = directory === './' ? '' : directory;
      directories.push({ name, path: found.path, base: '' });
      if (found.unreadable) continue;
      const listing = listings.get(found.path) ?? this.#list(found.path, isExcluded);
      listings.set(found.path, listing);
      for (const link of listing.links) directories.push({ ...link, name: name + link.base });
      for (const [path, content] of listing.contents) contents.set(path, { source: name + path || directory, content });
    }
    return { contents, directories };
  }

  #list(directory: string, isExcluded: IsExcluded): Listing {
    const contents = new Map<string, Content | string>();
    const links: LinkedDirectory[] = [];
    const { checkout, realPath } = this.#manifest;
    const walk = walkFolder(directory, {
      prefix: '',
      isExcluded: withoutKeepFiles(isExcluded),
      withHistory: false,
      repository: checkout.root,
      onLink: (link) => void links.push(link),
    });
    let recordBytes = 0;
    for (const found of walk) {
      if ('skipped' in found) contents.set(relativePath(directory, found.skipped.name), found.skipped.reason);
      if (!('file' in found) || found.file.path === realPath) continue;
      contents.set(found.file.key, this.#content(found.file.path));
      recordBytes += recordEntryBytes(found.file.key);
      // The target is refused in any case, and the directory may be huge.
      if (recordBytes > this.#options.valueBytesMax) break;
    }
    return { contents, links };
  }

  #content(path: string): Content | string {
    const known = this.#contents.get(path);
    if (known !== undefined) return known;
    const content = readContent(path, this.#options.valueBytesMax);
    this.#contents.set(path, content);
    this.#options.onProgress?.(this.#contents.size);
    return content;
  }
}

function withoutKeepFiles(isExcluded: IsExcluded): IsExcluded {
  return (path) => /(?:^|\/)\.gitkeep$/.test(path) || isExcluded(path);
}

/** No agent can write both a file `sites` and a file `sites/one`, even if the first is stored as `sites.age`. */
function clashes(prefix: string, sources: ReadonlyMap<string, string>): Problem[] {
  const problems = new Map<string, Problem>();
  const decrypted = new Map([...sources.keys()].map((path) => [decryptedName(path), path]));
  for (const [path, source] of sources) {
    for (let end = path.indexOf('/'); end !== -1; end = path.indexOf('/', end + 1)) {
      const name = path.slice(0, end);
      const file = sources.has(name) ? name : decrypted.get(name);
      if (file === undefined || problems.has(name)) continue;
      const message = `${sources.get(file)} is a file, but ${source} makes ${name} a directory; rename one of them`;
      problems.set(name, { key: prefix + file, message });
    }
  }
  return [...problems.values()];
}
