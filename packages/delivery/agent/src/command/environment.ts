import { posix } from 'node:path';
import { readEnvironment, recognize } from '@skerry/delivery';
import { secretSettings } from '@skerry/processes';
import { digestOf, isDirectoryPath, type FileSet } from '../file-set.ts';
import { literalEscapesOf } from '../literal-escapes.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** The parts of a version that matter to a command. */
export interface CommandInput {
  /** The variables of the `--env-from` files. */
  readonly variables: ReadonlyMap<string, string>;
  /** The digest of all other files. It covers plaintext, so it must stay in memory. */
  readonly filesDigest: string;
}

/**
 * `sh` drops variables with names such as `app.mode`. The launchers (`infra/pack/skerry.sh` and `./skerry`) therefore pass
 * them in this variable, as entries that end with NUL, in Base64.
 */
const launcherVariable = 'SKERRY_LAUNCHER_VARIABLES';

/** The variables that hold a credential of Skerry or name its file. The file of `SKERRY_CONFIG` may contain a token. */
const credentials: ReadonlySet<string> = new Set([
  ...['SKERRY_ACCESS_TOKEN', ...secretSettings].flatMap((name) => [name, `${name}_FILE`]),
  'SKERRY_NATS_CREDENTIALS_FILE',
  'SKERRY_TLS_CERT',
  'SKERRY_TLS_KEY',
  'SKERRY_CONFIG',
]);

const decryptionRemedies = {
  sops: 'store it as NAME.sops.env, add --sops, and write --env-from NAME.env',
  age: 'store it as NAME.age, add --age-identity, and write --env-from NAME',
} as const;

/** The variables of the agent that its command inherits, and a warning for each one that cannot be passed on unchanged. */
export function inheritedEnvironment(own: Environment): { readonly env: Environment; readonly warnings: string[] } {
  const { [launcherVariable]: saved = '', ...others } = own;
  const restored = Buffer.from(saved, 'base64')
    .toString()
    .split('\0')
    .filter((entry) => entry.indexOf('=') > 0)
    .map((entry) => [entry.slice(0, entry.indexOf('=')), entry.slice(entry.indexOf('=') + 1)] as const);
  const entries = [...restored, ...Object.entries(others)].filter(
    ([name]) => !credentials.has(name) && !name.startsWith('SOPS_AGE_'),
  );
  // Node.js replaces invalid bytes, and has no way to pass the original ones to a child.
  const warnings = entries
    .filter((entry) => entry.join('').includes('\uFFFD'))
    .map(([name]) => `the command gets U+FFFD in place of any bytes of ${name} that are not UTF-8; convert its value`);
  return { env: Object.fromEntries(entries), warnings };
}

/** Throws if the command must not start with these files. The message never quotes their content. */
export function commandInputOf(files: FileSet, envFrom: readonly string[]): CommandInput {
  if ([...files.keys()].every(isDirectoryPath))
    throw new Error('the version has no files, and the command never starts without any; check --prefix and --layers');
  const dotenvFiles = envFrom.map((path) => {
    const content = files.get(path);
    const file = `file ${JSON.stringify(path)} for --env-from`;
    if (content === undefined) throw new Error(`the version has no ${file}; ${remedyFor(path, files)}`);
    // A dotenv file of SOPS is valid as it is, so the command would get the ciphertext as its password.
    const format = recognize(path, content)?.format;
    if (format !== undefined) throw new Error(`the ${file} is still encrypted; ${decryptionRemedies[format]}`);
    const literals = new Map(
      Object.entries(literalEscapesOf(content) ?? {}).map(([line, all]) => [Number(line), new Set(all)]),
    );
    return [path, content, (line: number, index: number) => literals.get(line)?.has(index) === true] as const;
  });
  const others = new Map([...files].filter(([path]) => !envFrom.includes(path)));
  return { variables: readEnvironment(dotenvFiles), filesDigest: digestOf(others) };
}

function remedyFor(path: string, files: FileSet): string {
  if (files.has(`${path}.age`)) return 'add --age-identity to decrypt it';
  if (files.has(path.replace(/\.[^./]+$/, '.sops$&'))) return 'add --sops to decrypt it';
  if (files.has(path.replace(/\.age$|\.sops(?=\.[^./]+$)/, ''))) return 'use the name that it has after decryption';
  const namesake = [...files.keys()].find((other) => posix.basename(other) === posix.basename(path));
  if (namesake !== undefined) return `the version has ${JSON.stringify(namesake)}, so correct the flag or --layers`;
  return 'store that key, or correct the flag';
}

/** The order of the variables does not count. */
export function hasSameVariables({ variables: one }: CommandInput, { variables: other }: CommandInput): boolean {
  return one.size === other.size && [...one].every(([name, value]) => other.get(name) === value);
}
