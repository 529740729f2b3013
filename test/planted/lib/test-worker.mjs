// Runs tests of the working directory, for `Runner`. Vitest starts a process for each run, which loads the compiled modules again.
import { createVitest } from 'vitest/node';

const otherTiers = /\.(?:check|system|release|soak|compat)\.test\.ts$/;

const vitest = await createVitest('test', { watch: false, bail: 1, maxWorkers: 1, reporters: [{}] });
await vitest.standalone();

/** @param {import('./runner.ts').TestRequest} request */
async function serve({ paths, pattern }) {
  const files = (await vitest.globTestSpecifications([...paths])).filter(({ moduleId }) => !otherTiers.test(moduleId));
  // Vitest caches the sources that it transforms, such as the console's, and one may have been mutated since.
  for (const { project } of files)
    for (const file of project.vite.environments.ssr.moduleGraph.fileToModulesMap.keys()) vitest.invalidateFile(file);
  vitest.setGlobalTestNamePattern(pattern);
  vitest.state.clearErrors();
  const { testModules, unhandledErrors } = await vitest.runTestSpecifications(files);
  // The result also has the files of earlier runs.
  const modules = testModules.filter(({ moduleId }) => files.some((file) => file.moduleId === moduleId));
  const suites = modules.flatMap((module) => [module, ...module.children.allSuites()]);
  /** @type {import('./test-report.ts').TestReport} */
  const report = {
    errors: [...suites.flatMap((suite) => suite.errors()), ...unhandledErrors].map(textOf),
    tests: modules
      .flatMap((module) => [...module.children.allTests()])
      .map((test) => {
        const { state, errors } = test.result();
        return { file: test.module.moduleId, title: test.name, state, message: errors?.map(textOf)[0] ?? '' };
      }),
  };
  process.send?.(report);
}

/** @param {unknown} error */
function textOf(error) {
  const { name, message } = /** @type {Error} */ (error);
  return `${name}: ${message}`;
}

process.on('message', (request) => void serve(/** @type {import('./runner.ts').TestRequest} */ (request)));
process.on('disconnect', () => void vitest.exit(true));
