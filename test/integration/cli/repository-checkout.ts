import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

const example = fileURLToPath(new URL('../../../examples/config-repo/', import.meta.url));

/** A git checkout of a configuration repository. */
export class Checkout {
  readonly directory: string;
  #commits = 0;

  constructor(directory: string) {
    this.directory = directory;
  }

  /** A new repository whose first commit is `examples/config-repo`. */
  static async ofExample(directory: string): Promise<Checkout> {
    cpSync(example, directory, { recursive: true });
    const checkout = new Checkout(directory);
    await checkout.commitFirst();
    return checkout;
  }

  get manifest(): string {
    return join(this.directory, 'skerry.yaml');
  }

  read(path: string): string {
    return readFileSync(join(this.directory, path), 'utf8');
  }

  write(path: string, content: string): void {
    mkdirSync(dirname(join(this.directory, path)), { recursive: true });
    writeFileSync(join(this.directory, path), content);
  }

  /** Replaces the first occurrence of `from`, and returns the new content. */
  edit(path: string, from: string, to: string): string {
    const before = this.read(path);
    if (!before.includes(from)) throw new Error(`${path} does not contain ${from}`);
    this.write(path, before.replace(from, to));
    return this.read(path);
  }

  async commitFirst(): Promise<void> {
    await this.git('init', '--initial-branch=main');
    await this.commit('first import');
  }

  /** Commits all changes, a minute after the previous commit. */
  async commit(subject: string): Promise<void> {
    this.#commits++;
    await this.git('add', '--all');
    await this.git('commit', '--quiet', '--message', subject);
  }

  /** Another checkout of the current commit, as a pipeline makes it. `flags` go to `git clone`. */
  async clone(name: string, ...flags: string[]): Promise<Checkout> {
    const directory = join(dirname(this.directory), name);
    await this.git('clone', ...flags, pathToFileURL(this.directory).href, directory);
    return new Checkout(directory);
  }

  /** Ignores the user's settings, such as signing and hooks. */
  async git(...args: string[]): Promise<string> {
    const identity = { NAME: 'Alice', EMAIL: 'alice@example.com', DATE: `${1_700_000_000 + 60 * this.#commits} +0000` };
    const env: NodeJS.ProcessEnv = { PATH: process.env['PATH'], GIT_CONFIG_NOSYSTEM: '1' };
    for (const [name, value] of Object.entries(identity))
      env[`GIT_AUTHOR_${name}`] = env[`GIT_COMMITTER_${name}`] = value;
    const words = ['-c', 'maintenance.auto=false', ...args];
    return (await promisify(execFile)('git', words, { cwd: this.directory, env })).stdout.trim();
  }
}
