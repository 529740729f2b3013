// Installs the programs of `system-programs.mjs`. Only Debian packages change the system; all others go to `.cache`.
import { existsSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { nodejsProgram } from './nodejs-versions.mjs';
import { cacheDirectory, CommandError, run } from './process.mjs';
import { localPrefixes, missingPrograms, systemPrograms } from './system-programs.mjs';

/**
 * @import { NodejsBuild } from './nodejs-versions.mjs'
 * @import { SystemProgram } from './system-programs.mjs'
 */

/**
 * Installs the missing ones among `programs`, without starting a service.
 * @param {readonly SystemProgram[]} programs
 */
export async function installPrograms(programs) {
  // The Go programs are always built, because the system may have another version.
  const missing = missingPrograms(programs.filter(({ source }) => source !== 'Go'));
  if (missing.length > 0) console.log(`Installing ${missing.map(({ name }) => name).join(', ')}…`);
  const debian = missing.filter(({ source }) => source === 'Debian');
  if (debian.length > 0) await mustRun('apt-get', ['update', '-qq']);
  await installDebian(debian.filter(({ isService }) => !isService).map((program) => program.package));
  await unpackDebian(debian.filter(({ isService }) => isService).map((program) => program.package));
  if (missing.some(({ source }) => source === 'conda-forge')) {
    // micromamba replaces the whole environment, so it needs every package.
    const packages = systemPrograms.filter(({ source }) => source === 'conda-forge').map((program) => program.package);
    await createCondaEnvironment(localPrefixes['conda-forge'], packages);
  }
  for (const program of missing.filter(({ source }) => source === 'Node.js'))
    await installNodejs({ version: program.package, source: 'conda-forge' });
  const python = missing.filter(({ source }) => source === 'PyPI').map((program) => program.package);
  if (python.length > 0) {
    await mustRun('python3', ['-m', 'venv', localPrefixes.PyPI]);
    await mustRun(join(localPrefixes.PyPI, 'bin', 'pip'), ['install', '--quiet', '--no-compile', ...python]);
  }
  for (const program of programs.filter(({ source }) => source === 'Go')) await buildGoProgram(program);
}

/**
 * Yields to tests with real timeouts, but not to CI's background commands, because the system tests wait for this build.
 * @param {SystemProgram} program
 */
function buildGoProgram(program) {
  // Omitting debug information, and optimizations of the program's own code, shortens the build.
  const flags = ['-gcflags=all=-dwarf=false', '-gcflags=github.com/nats-io/...=-N -l -dwarf=false', '-ldflags=-s -w'];
  const go = ['nice', '-n', '5', 'go', 'install', ...flags];
  // The compiler frees little, so frequent garbage collections only cost time.
  return mustRun('env', [`GOBIN=${localPrefixes.Go}`, 'CGO_ENABLED=0', 'GOGC=400', ...go, program.package]);
}

/** Installs the newest Node.js, and resolves to the directory of its programs. The lower bound rules out an outdated mirror. */
export async function installNewestNode() {
  const prefix = join(cacheDirectory, 'node');
  await createCondaEnvironment(prefix, ['nodejs>=26']);
  return join(prefix, 'bin');
}

/**
 * Installs a version of Node.js under the name that `nodejsProgram` returns. A major version is always installed again, because it
 * may have a newer release.
 * @param {NodejsBuild} build
 * @returns {Promise<void>}
 */
export async function installNodejs({ version, source }) {
  const link = join(localPrefixes['Node.js'], nodejsProgram(version));
  if (version.includes('.') && existsSync(link)) return;
  rmSync(link, { force: true });
  const prefix = join(localPrefixes['Node.js'], source, version);
  if (source === 'conda-forge') {
    await createCondaEnvironment(prefix, [`nodejs=${version}`]);
    symlinkSync(join(prefix, 'bin', 'node'), link);
  } else {
    const name = `node-linux-${process.arch}`;
    await mustRun('npm', ['install', '--prefix', prefix, '--ignore-scripts', '--no-audit', `${name}@${version}`]);
    symlinkSync(join(prefix, 'node_modules', name, 'bin', 'node'), link);
  }
}

/**
 * @param {string} prefix
 * @param {readonly string[]} packages
 */
function createCondaEnvironment(prefix, packages) {
  return mustRun('micromamba', ['create', '--yes', '--prefix', prefix, '--channel', 'conda-forge', ...packages]);
}

/** @param {readonly string[]} packages */
async function installDebian(packages) {
  if (packages.length === 0) return;
  // While this script exits with 101, Debian starts no service that a dependency brings along.
  const policy = '/usr/sbin/policy-rc.d';
  const hasPolicy = existsSync(policy);
  if (!hasPolicy) writeFileSync(policy, '#!/bin/sh\nexit 101\n', { mode: 0o755 });
  try {
    await mustRun('apt-get', ['install', '-qq', '--no-install-recommends', ...packages]);
  } finally {
    if (!hasPolicy) rmSync(policy);
  }
}

/**
 * Extracts packages into the checkout. Their install scripts, which would enable a service, never run.
 * @param {readonly string[]} packages
 */
async function unpackDebian(packages) {
  if (packages.length === 0) return;
  const downloads = join(localPrefixes.Debian, 'downloads');
  mkdirSync(downloads, { recursive: true });
  await mustRun('apt-get', ['download', '-qq', ...new Set(packages)], downloads);
  for (const file of readdirSync(downloads)) await mustRun('dpkg-deb', ['-x', file, localPrefixes.Debian], downloads);
  rmSync(downloads, { recursive: true });
}

/**
 * @param {string} command
 * @param {readonly string[]} args
 * @param {string} [cwd]
 */
async function mustRun(command, args, cwd = '.') {
  const code = await run(command, args, { quiet: true, cwd, env: { DEBIAN_FRONTEND: 'noninteractive' } });
  if (code !== 0) throw new CommandError(`${command} ${args.join(' ')} exited with code ${code}`);
}
