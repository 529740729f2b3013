import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { packageDirectories } from './packages.mjs';
import { root, runTool } from './process.mjs';

const folder = join(root, 'packages', 'apps', 'console');
const stampFile = join(folder, 'dist', '.built-from');
/** What the page is made of: itself, and the client with what that needs. */
const sources = [
  'console',
  'diagnosis',
  'client',
  'delivery',
  'delivery-records',
  'schemas',
  'recipes',
  'protocol',
  'api',
  'crdt',
  'base',
];

/** Builds the console's page unless it is there and nothing that it is made of has changed; resolves to the exit code. */
export async function buildConsole() {
  const stamp = fingerprint();
  if (existsSync(stampFile) && readFileSync(stampFile, 'utf8') === stamp) return 0;
  const vite = join('..', 'packages', 'apps', 'console', 'node_modules', 'vite', 'bin', 'vite.js');
  const code = await runTool(vite, ['build', folder], { quiet: true });
  if (code === 0) writeFileSync(stampFile, stamp);
  return code;
}

function fingerprint() {
  const hash = createHash('sha256').update(readFileSync(join(root, 'pnpm-lock.yaml')));
  const files = packageDirectories()
    .filter((directory) => sources.includes(basename(directory)))
    .flatMap((directory) => filesBelow(join(directory, 'src')));
  for (const file of [...files, join(folder, 'index.html'), join(folder, 'vite.config.ts')]) {
    hash.update(`\0${file.slice(root.length)}\0`).update(readFileSync(file));
  }
  return hash.digest('hex');
}

/** @param {string} path */
function filesBelow(path) {
  return readdirSync(path, { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile() && !entry.name.endsWith('.test.ts'))
    .map((entry) => join(entry.parentPath, entry.name))
    .toSorted();
}
