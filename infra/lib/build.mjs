import { existsSync, readdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { alone } from './alone.mjs';
import { buildConsole } from './console.mjs';
import { install } from './install.mjs';
import { packageDirectories } from './packages.mjs';
import { CommandError, root, run } from './process.mjs';
import { runTsc } from './typescript.mjs';

const stamp = join(root, 'node_modules', '.skerry-build');
const packing = join(root, 'infra', 'pack', 'dist');

export async function installAndBuild() {
  await install();
  if ((await alone(compile)) !== 0) throw new CommandError('the build failed; the errors are above');
}

/**
 * Compiles the program in `test/NAME`, and resolves to the path of its script `entry`. `npm run check` checks its types.
 * @param {string} name
 */
export async function compileTestProgram(name, entry = 'main') {
  const directory = join(root, 'test', name);
  if ((await runTsc(['-p', directory, '--noCheck'])) !== 0) throw new CommandError(`test/${name} does not compile`);
  return join(directory, 'dist', name, `${entry}.js`);
}

/**
 * Compiles and bundles the changed sources, and resolves to the exit code. `./skerry` compares the modification time of
 * the `stamp` file with those of the sources. `npm run check` checks their types.
 */
async function compile() {
  // The first one takes half a minute, the others a second.
  if (!existsSync(stamp)) console.error('Building…');
  const begun = new Date();
  const code = (await runTsc(['-b', '--noCheck'])) || (await buildConsole()) || (isBundled() ? 0 : await bundle());
  // What is saved while the compiler runs counts as newer.
  if (code === 0) {
    writeFileSync(stamp, '');
    utimesSync(stamp, begun, begun);
  }
  return code;
}

/** Makes `dist`, which is what the packages hold that people install. */
function bundle() {
  return run(process.execPath, [join(packing, 'main.js')], { quiet: true });
}

/** Whether the bundle is newer than all that goes into it. */
function isBundled() {
  const parts = packageDirectories().flatMap((directory) => [
    join(directory, 'package.json'),
    join(directory, 'dist', '.tsbuildinfo'),
    ...['bin', 'guard'].flatMap((folder) => filesIn(join(directory, folder))),
  ]);
  const page = join(root, 'packages', 'apps', 'console', 'dist', '.built-from');
  const tools = [join(packing, '.tsbuildinfo'), join(root, 'node_modules', '.skerry-install')];
  const templates = ['systemd', 'nats'].flatMap((name) => filesIn(join(root, 'infra', name)));
  const inputs = [page, ...tools, ...templates, ...parts];
  const bundledMs = timeOf(join(root, 'dist', 'bundled'));
  return inputs.every((file) => timeOf(file) < bundledMs);
}

/** @param {string} directory */
function filesIn(directory) {
  return existsSync(directory) ? readdirSync(directory).map((name) => join(directory, name)) : [];
}

/**
 * Returns 0 if the file does not exist.
 * @param {string} file
 */
function timeOf(file) {
  return statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}
