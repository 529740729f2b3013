import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { CommandResult } from '../../support/harness/cli.ts';

/** The content of each file by path. Null deletes the file. */
export type Texts = Readonly<Record<string, string | null>>;

const settings = [
  'user.name=Test',
  'user.email=test@example.com',
  'commit.gpgsign=false',
  // Maintenance runs in the background after each commit, and writes to a directory that the test may be deleting.
  'maintenance.auto=false',
].flatMap((setting) => ['-c', setting]);

/** A git repository whose services have the prefixes NAME/staging/SERVICE/ and NAME/prod/SERVICE/. */
export class GitRepository {
  readonly directory: string;
  readonly file: string;

  constructor(directory: string, name: string, options = '') {
    this.directory = directory;
    this.file = join(this.directory, 'skerry.yaml');
    this.write({ 'skerry.yaml': manifestOf(name, options) });
    this.git(['init', '-q']);
  }

  write(texts: Texts): void {
    for (const [name, text] of Object.entries(texts)) {
      const path = join(this.directory, name);
      if (text === null) rmSync(path);
      else {
        mkdirSync(dirname(path), { recursive: true });
        writeFileSync(path, text);
      }
    }
  }

  git(words: readonly string[], env: Texts = {}): string {
    const options = {
      cwd: this.directory,
      encoding: 'utf8',
      stdio: 'pipe',
      env: { ...process.env, ...(env as object) },
    } as const;
    return execFileSync('git', [...settings, ...words], options).trim();
  }

  commit(texts: Texts, year = 2026): string {
    this.write(texts);
    this.git(['add', '-A']);
    this.git(['commit', '-q', '--allow-empty', '-m', 'change'], { GIT_COMMITTER_DATE: `${year}-01-01T00:00:00Z` });
    return this.git(['rev-parse', 'HEAD']);
  }
}

export function manifestOf(name: string, options: string): string {
  const entries = ['staging', 'prod'].map(
    (one) => `  - { prefix: '${name}/${one}/{service}/', from: ['s/{service}/'] }`,
  );
  return [options, 'targets:', ...entries].join('\n');
}

/** The state and the reason of each target in the output of `apply -o json`. */
export function endsOf({ out }: CommandResult): string[] {
  const { results } = JSON.parse(out) as { results: { state: string; reason: string | null }[] };
  return results.map(({ state, reason }) => (reason === null ? state : `${state}: ${reason}`));
}
