// Installs the programs of `compat-programs.mjs` into `.cache/compat`. Nothing else on the system changes, except the
// caches of Go, micromamba and pip.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { compatPrefixes, executableOf, isInstalled } from './compat-programs.mjs';
import { CommandError, root, run } from './process.mjs';

/** @import { CompatProgram } from './compat-programs.mjs' */

/**
 * Installs the conda-forge packages among `programs` that are missing.
 * @param {readonly CompatProgram[]} programs
 */
export async function installCondaPrograms(programs) {
  const missing = programs.filter((program) => program.source === 'conda-forge' && !isInstalled(program));
  if (missing.length === 0) return;
  const prefix = compatPrefixes['conda-forge'];
  const action = existsSync(join(prefix, 'conda-meta')) ? 'install' : 'create';
  const packages = missing.map((program) => `${program.package}=${program.version}`);
  console.log(`Installing ${packages.join(', ')} from conda-forge…`);
  await mustRun(['micromamba', action, '--yes', '--prefix', prefix, '--channel', 'conda-forge', ...packages]);
}

/**
 * Installs the Python packages among `programs` that are missing.
 * @param {readonly CompatProgram[]} programs
 */
export async function installPythonPrograms(programs) {
  const missing = programs.filter((program) => program.source === 'PyPI' && !isInstalled(program));
  if (missing.length === 0) return;
  const packages = missing.map((program) => `${program.package}==${program.version}`);
  console.log(`Installing ${packages.join(', ')} from PyPI…`);
  const pip = join(compatPrefixes.PyPI, 'bin', 'pip');
  if (!existsSync(pip)) await mustRun(['python3', '-m', 'venv', compatPrefixes.PyPI]);
  await mustRun([pip, 'install', '--quiet', '--no-compile', ...packages]);
}

/**
 * Builds the Go programs among `programs`, using only the CPU time that other work leaves idle.
 * Go skips a program whose sources have not changed.
 * @param {readonly CompatProgram[]} programs
 */
export async function buildCompatGoPrograms(programs) {
  // Omitting debug information shortens the build. Optimizations stay on, because etcd's throughput is measured.
  const flags = ['-gcflags=all=-dwarf=false', '-ldflags=-s'];
  const go = ['nice', '-n', '19', 'go'];
  for (const program of programs.filter(({ source }) => source === 'Go')) {
    const executable = executableOf(program);
    const env = { CGO_ENABLED: '0', GOBIN: dirname(executable) };
    if (!existsSync(executable)) console.log(`Building ${program.name} with Go, which can take minutes…`);
    const build = program.isGoTest ? ['test', '-c'] : ['build'];
    if (program.module !== undefined)
      await mustRun([...go, ...build, ...flags, '-o', executable, program.package], {
        env,
        cwd: join(root, program.module),
      });
    else if (!hasGoVersion(program))
      await mustRun([...go, 'install', ...flags, `${program.package}@v${program.version}`], { env });
  }
}

/** @param {CompatProgram} program */
function hasGoVersion(program) {
  const { status, stdout } = spawnSync('go', ['version', '-m', executableOf(program)], { encoding: 'utf8' });
  return status === 0 && stdout.includes(`\tmod\t${program.package}\tv${program.version}\t`);
}

/**
 * @param {readonly string[]} command
 * @param {{ env?: Record<string, string>, cwd?: string }} [options]
 */
async function mustRun([file = '', ...args], options) {
  const code = await run(file, args, { ...options, quiet: true });
  if (code === 0) return;
  const advice = code === 127 ? '; the compatibility tests need go, micromamba and python3 on PATH' : '';
  throw new CommandError(`${file} ${args.join(' ')} exited with code ${code}${advice}`);
}
