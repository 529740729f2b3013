import { createHash } from 'node:crypto';
import { pathProblem } from '../files/export-folder.ts';

/** The content of one version, by path. A path that ends with `/` is an empty directory. */
export type FileSet = ReadonlyMap<string, Uint8Array>;

const segmentBytesMax = 255;
const problemsNamedMax = 3;

export function isDirectoryPath(path: string): boolean {
  return path === '' || path.endsWith('/');
}

/** The directories that contain a path, the outermost first. */
export function parentsOf(path: string): string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
}

/** Names the keys that cannot be files. Returns null if there are none. */
export function fileSetProblem(files: FileSet, prefix: string): string | null {
  const problems = [...files].flatMap(([path, content]) => {
    const problem = problemOf(path, content, files);
    return problem === null ? [] : [`the key ${JSON.stringify(prefix + path)} cannot be a file: ${problem}`];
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
export function digestOf(files: FileSet): string {
  const hash = createHash('sha256');
  for (const [path, content] of [...files].toSorted(([a], [b]) => (a < b ? -1 : 1)))
    hash.update(`${JSON.stringify(path)}${content.length}:`).update(content);
  return hash.digest('hex').slice(0, 32);
}
