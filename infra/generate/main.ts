import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generate, type Files } from './page.ts';
import { pagesOf } from './pages.ts';

const usage = `usage: npm run generate -- [--check]
Rewrites every generated page from its source.
  --check   write nothing, and fail if a page is out of date`;

/** Runs the command in the repository at `root`, and returns its exit code. */
export async function main(root: string, args: readonly string[]): Promise<number> {
  if (args.includes('--help')) {
    console.log(usage);
    return 0;
  }
  const unknown = args.find((arg) => arg !== '--check');
  if (unknown !== undefined) {
    console.error(`Unknown argument "${unknown}".\n${usage}`);
    return 2;
  }
  const files: Files = {
    read: (path) => (existsSync(join(root, path)) ? readFileSync(join(root, path), 'utf8') : null),
    write: (path, text) => writeFileSync(join(root, path), text),
    list: (directory) => readdirSync(join(root, directory)).toSorted(),
  };
  const pages = await pagesOf(files);
  const { written, problems } = generate(pages, files, { check: args.includes('--check') });
  for (const path of written) console.log(`Wrote ${path}`);
  for (const problem of problems) console.error(problem);
  if (problems.length > 0) return 1;
  console.log(`All ${pages.length} generated files are up to date.`);
  return 0;
}
