import { readdirSync, readFileSync } from 'node:fs';
import { join, posix, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

/** A file of the repository; `path` is relative to its root, with forward slashes. */
export interface SourceFile {
  readonly path: string;
  readonly text: string;
}

/** What a rule found: where, and what to do instead. */
export interface Finding {
  readonly path: string;
  readonly line: number;
  readonly message: string;
}

export const repositoryRoot: string = fileURLToPath(new URL('../..', import.meta.url));

export const sourceExtensions: readonly string[] = ['.ts', '.tsx', '.mts', '.js', '.mjs', '.cjs'];

const notOurs = new Set(['node_modules', 'dist', 'generated', '.git', '.cache', '.skerry', 'coverage', 'tmp']);

/** The path of every file below `directory`, without dependencies and build output. It does not need git. */
export function listFiles(directory = ''): string[] {
  return readdirSync(join(repositoryRoot, directory), { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(directory, entry.name);
    if (entry.isDirectory()) return notOurs.has(entry.name) ? [] : listFiles(path);
    return entry.isFile() ? [path] : [];
  });
}

/** Every file below `directory` whose name ends in one of `extensions`. */
export function readFiles(directory: string, extensions: readonly string[]): SourceFile[] {
  return listFiles(directory)
    .filter((path) => extensions.some((extension) => path.endsWith(extension)))
    .map(readSource);
}

export function readSource(path: string): SourceFile {
  return {
    path: relative(repositoryRoot, join(repositoryRoot, path)).replaceAll('\\', '/'),
    text: readFileSync(join(repositoryRoot, path), 'utf8'),
  };
}

/** Code that ships, as against tests and what helps them. */
export function isShipped(path: string): boolean {
  return /^packages\/[^/]+\/[^/]+\/src\//.test(path) && !isTest(path) && !/\/src\/(?:.*\/)?testing\//.test(path);
}

export function isTest(path: string): boolean {
  return /\.test\.tsx?$/.test(path);
}

export function packageOf(path: string): string | null {
  return /^packages\/[^/]+\/([^/]+)\//.exec(path)?.[1] ?? null;
}

/** The path of a source file, relative to the `src` directory of its package. */
export function pathInSource(path: string): string {
  return path.replace(/^packages\/[^/]+\/[^/]+\/src\//, '');
}

/** `text` with the insides of comments and strings blanked out, line breaks kept, so that lines still count. */
export function codeOnly(text: string): string {
  const token = /\/\/[^\n]*|\/\*[^]*?\*\/|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"/g;
  return text.replace(token, (match) => match.replace(/[^\n]/g, ' '));
}

/** One finding per line of `text` that `pattern` (not global) matches. */
export function findLines(
  file: SourceFile,
  text: string,
  pattern: RegExp,
  message: (match: RegExpExecArray) => string,
): Finding[] {
  return text.split('\n').flatMap((line, i) => {
    const match = pattern.exec(line);
    return match === null ? [] : [{ path: file.path, line: i + 1, message: message(match) }];
  });
}

/** For an assertion: one line per finding, empty if there is none. */
export function report(findings: readonly Finding[]): string {
  return findings.map(({ path, line, message }) => `${path}:${line}: ${message}`).join('\n');
}
