// The archive that needs no Node.js: the files of the container image, the running Node.js, a launcher, and files for operators.
import { copyFileSync, cpSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { supportProblem } from './nodejs-support.mjs';
import { CommandError, root, run } from './process.mjs';

/**
 * @typedef {object} NodeBuild
 * @property {string} version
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
 * Returns why a copy of this Node.js cannot go into the archive and what to do, or null if it can.
 * @param {NodeBuild} build
 * @param {{ now: Date, allowsUnsupported: boolean }} options
 */
export function runtimeProblem({ version, variables, isMusl, license }, { now, allowsUnsupported }) {
  const remedy = 'Run npm run pack with a current LTS release of Node.js from nodejs.org';
  const isShared = Object.entries(variables).some(
    ([name, value]) => name.startsWith('node_shared') && String(value) === 'true',
  );
  if (isShared || String(variables['icu_gyp_path']).includes('icu-system'))
    return `needs shared libraries that other systems lack. ${remedy}`;
  if (isMusl) return `is not built for glibc. ${remedy}`;
  if (license === null) return `was installed without its license file. ${remedy}`;
  const unsupported = allowsUnsupported ? null : supportProblem(version, now);
  return unsupported && `${unsupported}. ${remedy}, or accept the risk with npm run pack -- --allow-unsupported-node`;
}

/**
 * Writes the archive for this platform to `dist/archive`, and resolves to the exit code.
 * @param {{ isRequired: boolean, allowsUnsupported: boolean }} options With an unsuitable Node.js, there is never an archive. That is
 *   a failure only if the archive is required, because most callers want only the tarballs.
 */
export async function packArchive({ isRequired, allowsUnsupported }) {
  const output = join(root, 'dist', 'archive');
  rmSync(output, { recursive: true, force: true });
  const build = runningBuild();
  const problem = runtimeProblem(build, { now: new Date(), allowsUnsupported });
  if (problem !== null || build.license === null) {
    const message = `refusing to make the archive, because Node.js ${build.version} (${process.execPath}) ${problem}`;
    if (isRequired) throw new CommandError(message);
    console.error(`skerry: ${message}`);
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
    version: process.versions.node,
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
