// Checks the types of the built repository, and of each file only once.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { cacheDirectory, root } from './process.mjs';
import { runTsc } from './typescript.mjs';

const directory = join(cacheDirectory, 'types');

/** Resolves to the exit code. */
export async function checkTypes() {
  /** @type {{ references: { path: string }[] }} */
  const { references } = JSON.parse(readFileSync(join(root, 'tsconfig.json'), 'utf8'));
  const projects = references.map(({ path }) => join(root, path));
  mkdirSync(directory, { recursive: true });
  let code = 0;
  for (const project of projects) code = (await checkProject(project)) || code;
  return (await checkTests(projects)) || code;
}

/**
 * Each package has its own settings, which decide the globals that it may use. The check keeps its state apart from that of the
 * build, because a change of that file would make the next command bundle again.
 * @param {string} project
 */
function checkProject(project) {
  const state = join(directory, `${basename(project)}.tsbuildinfo`);
  return runTsc(['-p', project, '--noEmit', '--tsBuildInfoFile', state]);
}

/**
 * With references to the projects, the compiler reads their declarations instead of checking their sources again.
 * @param {readonly string[]} projects
 */
function checkTests(projects) {
  const file = join(directory, 'tsconfig.json');
  const settings = {
    extends: join(root, 'tsconfig.test.json'),
    // Tests import sources by their paths, which the compiler refuses to rewrite across projects.
    compilerOptions: { rewriteRelativeImportExtensions: false },
    references: projects.map((path) => ({ path })),
  };
  writeFileSync(file, JSON.stringify(settings));
  return runTsc(['-p', file]);
}
