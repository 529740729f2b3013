import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync, readFileSync, symlinkSync, unlinkSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { alone } from './alone.mjs';
import { generateEtcdCodec } from './etcd-codec.mjs';
import { packageDirectories } from './packages.mjs';
import { cacheDirectory, CommandError, root, run } from './process.mjs';

/** What the workspace has besides `packages`. */
const otherMembers = [join('infra', 'generate'), join('infra', 'pack'), 'test', join('test', 'bench')];

const stampFile = join(root, 'node_modules', '.skerry-install');

/** Keeps the downloads and state of npx and pnpm out of the user's home directory. */
const env = {
  npm_config_update_notifier: 'false',
  npm_config_cache: join(cacheDirectory, 'npm'),
  XDG_CACHE_HOME: cacheDirectory,
  XDG_DATA_HOME: cacheDirectory,
  XDG_STATE_HOME: cacheDirectory,
};

/** Installs what the lockfile names, unless the last install was of the same lockfile and manifests, and generates code. */
export function install() {
  return alone(async () => {
    await installNow();
    await generateEtcdCodec(stampFile);
  });
}

async function installNow() {
  const manifests = manifestFiles();
  const stamp = fingerprint(manifests);
  if (isInstalled(manifests, stamp)) return;

  const version = pnpmVersion();
  const [command, ...prefix] = findPnpm(version);
  console.error(`Installing dependencies with pnpm ${version}…`);
  const code = await run(
    command,
    // No script of a package is needed, and this repository's own `prepare` would call back here.
    [
      ...prefix,
      'install',
      '--frozen-lockfile',
      `--store-dir=${join(cacheDirectory, 'pnpm', 'store')}`,
      '--ignore-scripts',
      '--reporter=append-only',
      '--config.confirmModulesPurge=false',
    ],
    { quiet: true, env },
  );
  if (code !== 0)
    throw new CommandError(
      `the install failed (pnpm exited with code ${code}); its output is above. CONTRIBUTING.md explains how to add a dependency`,
    );
  linkPackages();
  writeFileSync(stampFile, stamp);
}

/** The tests import packages through these links. pnpm creates them, but does not update them when a package is added or moves. */
function linkPackages() {
  const scope = join(root, 'node_modules', '@skerry');
  mkdirSync(scope, { recursive: true });
  for (const directory of packageDirectories()) {
    const link = join(scope, basename(directory));
    if (existsSync(join(link, 'package.json'))) continue;
    if (lstatSync(link, { throwIfNoEntry: false }) !== undefined) unlinkSync(link);
    symlinkSync(relative(scope, directory), link, 'junction');
  }
}

function manifestFiles() {
  const folders = [...packageDirectories(), ...otherMembers.map((member) => join(root, member))];
  const packages = folders.map((folder) => join(folder, 'package.json')).filter((file) => existsSync(file));
  return [...['pnpm-lock.yaml', 'pnpm-workspace.yaml', 'package.json'].map((name) => join(root, name)), ...packages];
}

/** @param {readonly string[]} files */
function fingerprint(files) {
  const hash = createHash('sha256');
  for (const file of files) hash.update(file.slice(root.length)).update('\0').update(readFileSync(file)).update('\0');
  // Native modules are built per platform and Node ABI, so a directory copied from another machine must be reinstalled.
  hash.update(`${process.platform} ${process.arch} ${process.versions.modules}`);
  return hash.digest('hex');
}

/**
 * @param {readonly string[]} manifests
 * @param {string} fingerprint
 */
function isInstalled(manifests, fingerprint) {
  if (!existsSync(stampFile) || readFileSync(stampFile, 'utf8') !== fingerprint) return false;
  return manifests
    .filter((file) => file.endsWith('package.json'))
    .filter((file) => Object.keys(JSON.parse(readFileSync(file, 'utf8')).dependencies ?? {}).length > 0)
    .every((file) => existsSync(join(file, '..', 'node_modules')));
}

function pnpmVersion() {
  const field = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).packageManager;
  return String(field).replace(/^pnpm@([\d.]+).*/, '$1');
}

/**
 * The command that runs this version of pnpm: from PATH, or else through npx.
 * @param {string} version
 * @returns {[string, ...string[]]}
 */
function findPnpm(version) {
  const found = spawnSync('pnpm', ['--version'], { cwd: root, encoding: 'utf8', env: { ...process.env, ...env } });
  if (found.status === 0 && found.stdout.trim() === version) return ['pnpm'];
  const npx = spawnSync('npx', ['--version'], { cwd: root, encoding: 'utf8', env: { ...process.env, ...env } });
  if (npx.status !== 0)
    throw new CommandError('neither pnpm nor npx was found; npm (which brings npx) comes with Node');
  return ['npx', '--yes', `pnpm@${version}`];
}
