import { createHash } from 'node:crypto';
import { pathProblem } from '@skerry/base';

export type LayoutName = 'volume' | 'link';

/** The content of one version, by path. A path that ends with `/` is an empty directory. */
export type FileSet = ReadonlyMap<string, Uint8Array>;

const segmentBytesMax = 255;
const problemsNamedMax = 3;
const reservedName = 'the layout volume reserves top-level names that start with two dots';

export function isDirectoryPath(path: string): boolean {
  return path === '' || path.endsWith('/');
}

/** The directories that contain a path, the outermost first. */
function parentsOf(path: string): string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
}

/** The directories of a version, each after its parent. The first is the empty path. */
export function directoriesOf(files: FileSet): string[] {
  return ['', ...new Set([...files.keys()].flatMap(parentsOf))];
}

export function topLevelNamesOf(files: FileSet): Set<string> {
  const names = new Set(Array.from(files.keys(), (path) => path.split('/', 1)[0] ?? ''));
  names.delete('');
  return names;
}

export function isSameContent(one: Uint8Array | undefined, other: Uint8Array): boolean {
  return one === other || (one !== undefined && Buffer.compare(one, other) === 0);
}

/** Names the keys that cannot be files. Returns null if there are none. Each file comes from one of `prefixes`. */
export function fileSetProblem(files: FileSet, prefixes: readonly string[], layout: LayoutName): string | null {
  const problems = [...files].flatMap(([path, content]) => {
    const isReserved = layout === 'volume' && path.startsWith('..');
    const problem = problemOf(path, content, files) ?? (isReserved ? reservedName : null);
    if (problem === null) return [];
    const keys = prefixes.map((prefix) => JSON.stringify(prefix + path));
    return [`the key ${keys.join(' or ')} cannot be a file: ${problem}`];
  });
  if (problems.length === 0) return null;
  const more = problems.length - problemsNamedMax;
  return [...problems.slice(0, problemsNamedMax), ...(more > 0 ? [`and ${more} more`] : [])].join('; ');
}

function problemOf(path: string, content: Uint8Array, files: FileSet): string | null {
  // Consul's tools store a directory as an empty value under a key that ends with a slash.
  const isMarker = content.length === 0 && isDirectoryPath(path);
  if (isMarker && path === '') return null;
  const problem = pathProblem(isMarker ? path.slice(0, -1) : path);
  if (problem !== null) return problem;
  if (path.split('/').some((segment) => Buffer.byteLength(segment) > segmentBytesMax)) return 'its name is too long';
  const file = parentsOf(path).find((parent) => parent !== '' && files.has(parent));
  return file === undefined ? null : `${JSON.stringify(file)} in its path is a file`;
}

/** A digest of all paths and contents, independent of their order. */
export function digestOf(files: FileSet, salt = ''): string {
  const hash = createHash('sha256').update(salt);
  for (const [path, content] of [...files].toSorted(([a], [b]) => (a < b ? -1 : 1)))
    hash.update(`${JSON.stringify(path)}${content.length}:`).update(content);
  return hash.digest('hex').slice(0, 32);
}

/**
 * Returns the files whose content mentions the absolute path `path`, or a path below it. For `/srv/app`, neither
 * `/srv/app2` nor `/old/srv/app` counts.
 */
export function filesNaming(files: FileSet, path: string): string[] {
  const needle = Buffer.from(path);
  const isNameByte = (byte: number | undefined): boolean => /[\w.-]/.test(String.fromCharCode(byte ?? 0));
  const isNamedIn = (content: Buffer): boolean => {
    for (let at = content.indexOf(needle); at !== -1; at = content.indexOf(needle, at + 1))
      if (!isNameByte(content[at - 1]) && !isNameByte(content[at + needle.length])) return true;
    return false;
  };
  return [...files].flatMap(([name, { buffer, byteOffset, length }]) =>
    isNamedIn(Buffer.from(buffer, byteOffset, length)) ? [name] : [],
  );
}
