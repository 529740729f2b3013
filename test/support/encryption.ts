/* Runs the real `age`, `age-keygen` and `sops`, without the user's keys, configuration or credentials for key services. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { createTestDirectory, removeTestDirectory } from './directories.mjs';

export interface Identity {
  /** The path of the identity file. */
  readonly file: string;
  /** The public key. */
  readonly recipient: string;
}

type Content = string | Uint8Array;

const isolated = { PATH: process.env['PATH'], HOME: devNull, SOPS_CONFIG: devNull, SOPS_DISABLE_VERSION_CHECK: '1' };
const has = (program: string): boolean => spawnSync(program, ['--help'], { env: isolated }).error === undefined;

export const hasAge: boolean = has('age') && has('age-keygen');
/** Includes `age`, which creates the identities. */
export const hasSops: boolean = hasAge && has('sops');

/** For example `3.13.1`. It is empty without `sops`. */
export function sopsRelease(): string {
  return hasSops ? (/^sops (\S+)/.exec(run(['sops', '--version']).toString())?.[1] ?? '') : '';
}

/** Writes a new identity to `NAME.key` in an existing directory. */
export function createIdentity(directory: string, name = 'age'): Identity {
  const file = join(directory, `${name}.key`);
  run(['age-keygen', '-o', file]);
  return { file, recipient: run(['age-keygen', '-y', file]).toString().trim() };
}

export function ageEncrypt(plaintext: Content, to: readonly Identity[], { armor = false } = {}): Buffer {
  const recipients = to.flatMap(({ recipient }) => ['--recipient', recipient]);
  return run(['age', ...recipients, ...(armor ? ['--armor'] : [])], { input: plaintext });
}

export function ageDecrypt(ciphertext: Content, identity: Identity): Buffer {
  return run(['age', '--decrypt', '--identity', identity.file], { input: ciphertext });
}

/** `sops` takes the syntax from the extension of `name`, such as `db.sops.yaml`. `flags` are options of `sops encrypt`. */
export function sopsEncrypt(
  name: string,
  plaintext: Content,
  { to, flags = [] }: { readonly to: readonly Identity[]; readonly flags?: readonly string[] },
): Buffer {
  const recipients = to.map(({ recipient }) => recipient).join(',');
  return withFile(name, plaintext, (file) => run(['sops', 'encrypt', '--age', recipients, ...flags, file]));
}

export function sopsDecrypt(name: string, ciphertext: Content, identity: Identity): Buffer {
  const env = { SOPS_AGE_KEY_FILE: identity.file };
  return withFile(name, ciphertext, (file) => run(['sops', 'decrypt', file], { env }));
}

/** Returns the file after `sops set` has given each of these top-level fields its value. */
export function sopsSet(
  name: string,
  ciphertext: Content,
  { values, identity }: { readonly values: Readonly<Record<string, string>>; readonly identity: Identity },
): Buffer {
  const env = { SOPS_AGE_KEY_FILE: identity.file };
  return withFile(name, ciphertext, (file) => {
    for (const [field, value] of Object.entries(values))
      run(['sops', 'set', file, JSON.stringify([field]), JSON.stringify(value)], { env });
    return readFileSync(file);
  });
}

function withFile(name: string, content: Content, use: (file: string) => Buffer): Buffer {
  const directory = createTestDirectory('sops');
  try {
    const file = join(directory, name.replaceAll('/', '-'));
    writeFileSync(file, content);
    return use(file);
  } finally {
    removeTestDirectory(directory);
  }
}

/** Returns the standard output. A failure throws, with the standard error in its message. */
function run(
  [program = '', ...args]: readonly string[],
  { input = '', env = {} }: { readonly input?: Content; readonly env?: Readonly<Record<string, string>> } = {},
): Buffer {
  return execFileSync(program, args, { input, env: { ...isolated, ...env }, stdio: 'pipe', maxBuffer: 64 << 20 });
}
