// Lays out the files of the container image and of the archive in the directory that the argument names. It needs a built checkout, and no network.
import { cpSync, existsSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { keepNodeBuild } from './automerge.ts';

const repository = fileURLToPath(new URL('../../../', import.meta.url));
const [target] = process.argv.slice(2);
if (target === undefined) throw new Error('usage: image.js DIRECTORY');

// A deployment needs neither this machine's code cache nor the test cluster.
const omitted = new Set(['dist/skerry/compiled', 'dist/library/testing'].map((path) => join(repository, path)));
for (const path of ['package.json', 'LICENSE', 'dist/skerry', 'dist/library'])
  cpSync(join(repository, path), join(target, path), { recursive: true, filter: (file) => !omitted.has(file) });
cpSync(join(repository, 'infra', 'containers', 'health-check.mjs'), join(target, 'health-check.mjs'));
copyDependencies(repository, target);
keepNodeBuild(join(target, 'node_modules', '@automerge', 'automerge'));

/** Copies each dependency below its dependent, so that it resolves to the same version as in the checkout. */
function copyDependencies(from: string, to: string): void {
  const { dependencies = {}, optionalDependencies = {} } = JSON.parse(
    readFileSync(join(from, 'package.json'), 'utf8'),
  ) as Partial<Record<string, Record<string, string>>>;
  for (const name of Object.keys({ ...dependencies, ...optionalDependencies })) {
    const source = findPackage(name, from);
    // Native modules of other platforms are optional, and not installed.
    if (source === null && name in optionalDependencies) continue;
    if (source === null) throw new Error(`${name} is not installed for ${from}: run npm run build`);
    const copy = join(to, 'node_modules', name);
    cpSync(source, copy, { recursive: true, filter: (file) => file !== join(source, 'node_modules') });
    copyDependencies(source, copy);
  }
}

function findPackage(name: string, from: string): string | null {
  const candidate = join(from, 'node_modules', name);
  if (existsSync(candidate)) return realpathSync(candidate);
  return dirname(from) === from ? null : findPackage(name, dirname(from));
}
