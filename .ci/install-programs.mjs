import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildCompatGoPrograms, installCondaPrograms, installPythonPrograms } from '../infra/lib/compat-install.mjs';
import { quickCompatPrograms } from '../infra/lib/compat-programs.mjs';
import { cacheDirectory, CommandError, run } from '../infra/lib/process.mjs';
import { extendPath, localPrefixes, missingPrograms, systemPrograms } from '../infra/lib/system-programs.mjs';

/** Installs the missing programs of `npm run test:system`, without starting a service. Only CI does this. */
export async function installPrograms() {
  extendPath();
  const missing = missingPrograms().filter(({ source }) => source !== 'Go');
  if (missing.length > 0) console.log(`Installing ${missing.map(({ name }) => name).join(', ')}…`);
  const debian = missing.filter(({ source }) => source === 'Debian');
  if (debian.length > 0) await mustRun('apt-get', ['update', '-qq']);
  await installDebian(debian.filter(({ isService }) => !isService).map((program) => program.package));
  await unpackDebian(debian.filter(({ isService }) => isService).map((program) => program.package));
  if (missing.some(({ source }) => source === 'conda-forge')) {
    // micromamba replaces the whole environment, so it needs every package.
    const packages = systemPrograms.filter(({ source }) => source === 'conda-forge').map((program) => program.package);
    const prefix = localPrefixes['conda-forge'];
    await mustRun('micromamba', ['create', '--yes', '--prefix', prefix, '--channel', 'conda-forge', ...packages]);
  }
  const python = missing.filter(({ source }) => source === 'PyPI').map((program) => program.package);
  if (python.length > 0) {
    await mustRun('python3', ['-m', 'venv', localPrefixes.PyPI]);
    await mustRun(join(localPrefixes.PyPI, 'bin', 'pip'), ['install', '--quiet', '--no-compile', ...python]);
  }
  await installCondaPrograms(quickCompatPrograms);
  await installPythonPrograms(quickCompatPrograms);
}

/** Builds the pinned Go programs. It takes a few minutes of CPU time, so it uses only the time that other work leaves idle. */
export async function buildGoPrograms() {
  // Omitting debug information, and optimizations of the program's own code, shortens the build.
  const flags = ['-gcflags=all=-dwarf=false', '-gcflags=github.com/nats-io/...=-N -l -dwarf=false', '-ldflags=-s -w'];
  const go = ['nice', '-n', '19', 'go', 'install', ...flags];
  for (const program of systemPrograms.filter(({ source }) => source === 'Go'))
    await mustRun('env', [`GOBIN=${localPrefixes.Go}`, 'CGO_ENABLED=0', ...go, program.package]);
  await buildCompatGoPrograms(quickCompatPrograms);
}

/** Installs the newest Node.js into `.cache/node`, which is not on PATH. The lower bound rules out an outdated mirror. */
export function installNewestNode() {
  const prefix = join(cacheDirectory, 'node');
  return mustRun('micromamba', ['create', '--yes', '--prefix', prefix, '--channel', 'conda-forge', 'nodejs>=26']);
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
  await mustRun('apt-get', ['download', '-qq', ...packages], downloads);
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
