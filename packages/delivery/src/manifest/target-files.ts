import { decryptedName, prefixesAbove } from '@skerry/protocol';
import { tooManyFiles } from '../errors.ts';
import { nodePath } from '../node-modules.ts';
import type { Problem } from '../plan-types.ts';
import { encodingProblem, isUsableWithoutBytes, readContent, type Content } from '../read-directory.ts';
import { recordEntryBytes } from '../record.ts';
import type { Target } from '../repository/repository-types.ts';
import { walkFolder } from '../walk.ts';
import { directoryPath } from './checkout.ts';
import type { Outline } from './expand.ts';
import type { ManifestFile } from './manifest-file.ts';
import type { IsExcluded } from './patterns.ts';
import { substitute } from './templates.ts';

/** The files of one directory by path. A string says why a file or a subdirectory cannot be used. */
type Listing = ReadonlyMap<string, Content | string>;

interface FileRules {
  readonly isExcluded: IsExcluded;
  readonly bytes: boolean;
}

interface ReaderOptions {
  readonly valueBytesMax: number;
  readonly onProgress: ((count: number) => void) | undefined;
}

type TargetFiles = Pick<Target, 'files' | 'sources' | 'directories' | 'problems' | 'executables' | 'isExcluded'>;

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
    for (const [path, { source, content }] of this.#merge(directories, isExcluded)) {
      sources.set(path, source);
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
    };
  }

  /** A later directory replaces a file of the same name. */
  #merge(
    directories: readonly string[],
    isExcluded: IsExcluded,
  ): Map<string, { source: string; content: Content | string }> {
    const merged = new Map<string, { source: string; content: Content | string }>();
    const listings = this.#listings.get(isExcluded) ?? new Map<string, Listing>();
    this.#listings.set(isExcluded, listings);
    for (const directory of directories) {
      const found = this.#manifest.checkout.resolve(directory);
      if (found.kind !== 'directory') continue;
      const listing = listings.get(found.path) ?? this.#list(found.path, isExcluded);
      listings.set(found.path, listing);
      const base = directory === './' ? '' : directory;
      for (const [path, content] of listing) merged.set(path, { source: base + path || directory, content });
    }
    return merged;
  }

  #list(directory: string, isExcluded: IsExcluded): Listing {
    const listing = new Map<string, Content | string>();
    const { checkout, realPath } = this.#manifest;
    const walk = walkFolder(directory, {
      prefix: '',
      isExcluded: (path) => /(?:^|\/)\.gitkeep$/.test(path) || isExcluded(path),
      withHistory: false,
      repository: checkout.root,
    });
    let recordBytes = 0;
    for (const found of walk) {
      if ('skipped' in found)
        listing.set(
          nodePath().relative(directory, found.skipped.name).replaceAll(nodePath().sep, '/'),
          found.skipped.reason,
        );
      if (!('file' in found) || found.file.path === realPath) continue;
      listing.set(found.file.key, this.#content(found.file.path));
      recordBytes += recordEntryBytes(found.file.key);
      // The target is refused in any case, and the directory may be huge.
      if (recordBytes > this.#options.valueBytesMax) break;
    }
    return listing;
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
