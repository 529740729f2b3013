import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { writeTree, type Tree } from './repositories.ts';

const settings = [
  'user.name=Test',
  'user.email=test@example.com',
  'init.defaultBranch=main',
  'protocol.file.allow=always',
  'maintenance.auto=false',
].flatMap((setting) => ['-c', setting]);

/** A real git checkout, which ignores the user's settings. */
export class GitCheckout {
  readonly root: string;

  constructor(root: string) {
    this.root = root;
  }

  /** A new repository with these files as its first commit, and with these submodules by path. */
  static create(tree: Tree, submodules: Readonly<Record<string, GitCheckout>> = {}): GitCheckout {
    const checkout = new GitCheckout(writeTree(tree));
    checkout.git('init --template=');
    for (const [path, { root }] of Object.entries(submodules)) checkout.git('submodule add', root, path);
    return checkout.commit();
  }

  clone(flags = ''): GitCheckout {
    return new GitCheckout(writeTree({})).git(`clone --template= ${flags}`, this.root, '.');
  }

  /** Another view of a directory of this checkout, such as a submodule. */
  at(path: string): GitCheckout {
    return new GitCheckout(join(this.root, path));
  }

  write(files: Readonly<Record<string, string | Uint8Array>>): this {
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(join(this.root, name)), { recursive: true });
      writeFileSync(join(this.root, name), content);
    }
    return this;
  }

  commit(files: Readonly<Record<string, string>> = {}): this {
    return this.write(files).git('add --all').git('commit --message change');
  }

  /** `line` is split at its spaces, and `words` are not. */
  git(line: string, ...words: string[]): this {
    const env = { PATH: process.env['PATH'], GIT_CONFIG_NOSYSTEM: '1' };
    execFileSync('git', [...settings, ...line.trim().split(' '), ...words], { cwd: this.root, env, stdio: 'pipe' });
    return this;
  }
}
