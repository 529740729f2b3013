import { decodeValue, dotenvVariables, environmentBytesMax, environmentBytesOf, ParseError } from '@skerry/schemas';

/** A dotenv file is invalid, or the files are too large for an environment. The message never quotes a file's content. */
export class EnvironmentError extends Error {
  override readonly name = 'EnvironmentError';
}

/**
 * `sops` writes both a newline and the two characters `\n` as `\n`. For a file that it has decrypted, `isLiteral` can tell them apart:
 * it gets the number of a line, from 1, and the index of a `\n` in that line's value, from 0.
 */
type DotenvFile = readonly [path: string, content: Uint8Array, isLiteral?: (line: number, index: number) => boolean];

/**
 * Reads dotenv files as `skerry agent --env-from` does. A variable of a later file replaces that of an earlier one.
 *
 * @throws {@link EnvironmentError}
 */
export function readEnvironment(files: readonly DotenvFile[]): Map<string, string> {
  const environment = new Map<string, string>();
  for (const [path, content, isLiteral] of files) {
    try {
      for (const { name, value } of dotenvVariables(decodeValue(content, 'dotenv'), isLiteral))
        environment.set(name, value);
    } catch (error) {
      if (!(error instanceof ParseError)) throw error;
      const place = error.line === null ? path : `${path}, line ${error.line}`;
      throw new EnvironmentError(`${place}: the file ${error.explained(true)}`);
    }
  }
  let bytes = 0;
  for (const [name, value] of environment) bytes += environmentBytesOf(name, value);
  if (bytes <= environmentBytesMax) return environment;
  throw new EnvironmentError(
    `${files.map(([path]) => path).join(', ')}: the files have more than 1 MiB of variables, which is too much for the environment of a process: deliver large values as files`,
  );
}
