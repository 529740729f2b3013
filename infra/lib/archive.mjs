// The archive that needs no Node.js: the files of the container image, the running Node.js, a launcher, and files for operators.
import { copyFileSync, cpSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CommandError, root, run } from './process.mjs';

/**
 * @typedef {object} NodeBuild
 * @property {Readonly<Record<string, unknown>>} variables The options that this Node.js was compiled with.
 * @property {boolean} isMusl
 * @property {string | null} license The path of its license file.
 */

const packing = join(root, 'infra', 'pack');

/** The files below `infra` that the archive has below `share/skerry`. */
const operatorFiles = [
  'systemd/skerry.service',
  'systemd/skerry-agent.service',
  'systemd/skerry-fetch.service',
  'monitoring/alerts.yaml',
  'monitoring/dashboard.json',
  'nats',
];

/**
 * Returns why a copy of this Node.js cannot go into the archive, or null if it can.
 * @param {NodeBuild} build
 */
export function runtimeProblem({ variables, isMusl, license }) {
  const isShared = Object.entries(variables).some(
    ([name, value]) => name.startsWith('node_shared') && String(value) === 'true',
  );
  if (isShared || String(variables['icu_gyp_path']).includes('icu-system'))
    return 'needs shared libraries that other systems lack';
  if (isMusl) return 'is not built for glibc';
  return license === null ? 'was installed without its license file' : null;
}

/**
 * Writes the archive for this platform to `dist/archive`, and resolves to the exit code.
 * @param {{ isRequired: boolean }} options Unless the archive is required, an unsuitable Node.js causes only a warning.
 */
export async function packArchive({ isRequired }) {
  const output = join(root, 'dist', 'archive');
  rmSync(output, { recursive: true, force: true });
  const build = runningBuild();
  const problem = runtimeProblem(build);
  if (problem !== null || build.license === null) {
    const message = `cannot make the archive, because ${process.execPath} ${problem}. Run npm run pack with a Node.js from nodejs.org`;
    if (isRequired) throw new CommandError(message);
    console.error(`skerry: warning: ${message}`);
    return 0;
  }
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const name = `skerry-${version}-${process.platform}-${process.arch}`;
  const code = (await layOut(join(output, name), build.license)) || (await compress(output, name));
  rmSync(code === 0 ? join(output, name) : output, { recursive: true, force: true });
  if (code === 0) console.log(`${name}.tar.gz`);
  return code;
}

/** @returns {NodeBuild} */
function runningBuild() {
  const { header } = /** @type {{ header: { glibcVersionRuntime?: string } }} */ (process.report.getReport());
  // The releases of nodejs.org have the license at the top, and its installers and Linux packages below `share`.
  const license = ['LICENSE', 'share/doc/node/LICENSE', 'share/doc/nodejs/LICENSE', 'share/doc/nodejs/copyright']
    .map((path) => join(dirname(process.execPath), '..', path))
    .find((path) => existsSync(path) && readFileSync(path, 'utf8').startsWith('Node.js is licensed'));
  return {
    variables: { ...process.config.variables },
    isMusl: process.platform === 'linux' && header.glibcVersionRuntime === undefined,
    license: license ?? null,
  };
}

/**
 * Lays the files out for a prefix such as `/usr/local`. Only the launcher is in `bin`, so `node` does not get on the path.
 * @param {string} prefix
 * @param {string} license
 */
async function layOut(prefix, license) {
  const files = join(prefix, 'lib', 'skerry');
  const [launcher, runtime] = [join(prefix, 'bin', 'skerry'), join(files, 'runtime')];
  for (const directory of [dirname(launcher), runtime]) mkdirSync(directory, { recursive: true });
  copyFileSync(join(packing, 'skerry.sh'), launcher);
  copyFileSync(process.execPath, join(runtime, 'node'));
  copyFileSync(license, join(runtime, 'LICENSE'));
  for (const path of operatorFiles)
    cpSync(join(root, 'infra', path), join(prefix, 'share', 'skerry', path), { recursive: true });
  const code = await run(process.execPath, [join(packing, 'dist', 'image.js'), files]);
  // Every user must be able to run the command, whatever the umask of the build was.
  return code || run('chmod', ['-R', 'u=rwX,go=rX', prefix]);
}

/**
 * @param {string} directory
 * @param {string} name
 */
function compress(directory, name) {
  // When root unpacks an archive, the files get the recorded owner.
  const owner = process.platform === 'linux' ? ['--owner=0', '--group=0'] : ['--uid=0', '--gid=0'];
  // `bin`, `lib` and `share` get no entries, which would change the owner and the mode of those directories in the prefix.
  const members = [`${name}/bin/skerry`, `${name}/lib/skerry`, `${name}/share/skerry`];
  return run('tar', ['-czf', `${name}.tar.gz`, '--numeric-owner', ...owner, ...members], { cwd: directory });
}
