import { decodeValue, dotenvVariables, environmentBytesMax, environmentBytesOf, ParseError } from '@skerry/schemas';

/** A dotenv file is invalid, or the files are too large for an environment. The message never quotes a file's content. */
export class EnvironmentError extends Error {
  override readonly name = 'EnvironmentError';
}

/**
 * Reads dotenv files as `skerry agent --env-from` does. A variable of a later file replaces that of an earlier one.
 *
 * @throws {@link EnvironmentError}
 */
export function readEnvironment(files: readonly (readonly [path: string, content: Uint8Array])[]): Map<string, string> {
  const environment = new Map<string, string>();
  for (const [path, content] of files) {
    try {
      for (const { name, value } of dotenvVariables(decodeValue(content, 'dotenv'))) environment.set(name, value);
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
