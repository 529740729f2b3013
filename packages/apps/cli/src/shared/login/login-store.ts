import { createHash } from 'node:crypto';
import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { LoginIssuer, LoginTokens } from '@skerry/protocol';
import { cannotWrite, fileOutput } from '../base/output-file.ts';

export interface StoredLogin extends LoginTokens {
  readonly cluster: string;
  /** The login is used only by commands whose endpoints are all among these. */
  readonly endpoints: readonly string[];
  readonly issuer: LoginIssuer;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** A refresh takes far less than this, so the owner of an older lock must have been killed. */
const lockStaleMs = 30_000;
const lockPollMs = 25;

/** Null if the environment names no home directory. */
export function loginDirectory(env: Environment): string | null {
  const home = env['HOME'] || env['USERPROFILE'];
  const base = env['XDG_CONFIG_HOME'] || (home && join(home, '.config'));
  return base ? join(base, 'skerry', 'logins') : null;
}

/** The login for one cluster, in a file that only its owner can read. */
export class LoginFile {
  readonly path: string;

  private constructor(path: string) {
    this.path = path;
  }

  /** The logins that have `every` one, or `some`, of these endpoints. */
  static find(env: Environment, endpoints: readonly string[], match: 'every' | 'some'): LoginFile[] {
    const directory = loginDirectory(env);
    if (directory === null || endpoints.length === 0) return [];
    let names: string[];
    try {
      names = readdirSync(directory).filter((name) => name.endsWith('.json'));
    } catch {
      return [];
    }
    const files = names.map((name) => new LoginFile(join(directory, name)));
    return files.filter((file) => {
      const known = file.read()?.endpoints.map(canonical) ?? [];
      return endpoints[match]((endpoint) => known.includes(canonical(endpoint)));
    });
  }

  static async create(directory: string, login: StoredLogin): Promise<LoginFile> {
    const digest = createHash('sha256').update(login.endpoints.map(canonical).toSorted().join()).digest('hex');
    const file = new LoginFile(join(directory, `${digest.slice(0, 16)}.json`));
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      chmodSync(directory, 0o700);
    } catch (error) {
      throw cannotWrite(directory, error);
    }
    await file.locked(() => file.write(login));
    return file;
  }

  /** Null if the file is missing or damaged. */
  read(): StoredLogin | null {
    try {
      const login = JSON.parse(readFileSync(this.path, 'utf8')) as StoredLogin;
      const isComplete = typeof login.token === 'string' && typeof login.issuer.url === 'string';
      return isComplete && login.endpoints.every((endpoint) => URL.canParse(endpoint)) ? login : null;
    } catch {
      return null;
    }
  }

  async write(login: StoredLogin): Promise<void> {
    const output = await fileOutput(this.path, true);
    await output.write(`${JSON.stringify(login, null, 2)}\n`);
    await output.end();
  }

  delete(): Promise<void> {
    return this.locked(async () => rmSync(this.path, { force: true }));
  }

  /** Excludes other processes. A provider that sees a refresh token twice may revoke the whole login. */
  async locked<Result>(action: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    const lock = `${this.path}.lock`;
    while (!tryLock(lock)) await delay(lockPollMs, undefined, { signal });
    try {
      return await action();
    } finally {
      rmSync(lock, { force: true });
    }
  }
}

function tryLock(path: string): boolean {
  try {
    writeFileSync(path, `${process.pid} ${hostname()}`, { flag: 'wx', mode: 0o600 });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw cannotWrite(path, error);
  }
  if (isAbandoned(path)) rmSync(path, { force: true });
  return false;
}

function isAbandoned(lock: string): boolean {
  try {
    if (Math.abs(Date.now() - statSync(lock).mtimeMs) > lockStaleMs) return true;
    const [pid, host] = readFileSync(lock, 'utf8').split(' ');
    // Signal 0 only tests whether the process exists.
    if (host === hostname()) process.kill(Number(pid), 0);
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH';
  }
}

function canonical(endpoint: string): string {
  return new URL(endpoint).href;
}
