import { expect, onTestFinished, test } from 'vitest';
import { freeBasePort } from '../../support/ports.ts';
import { compileClusterPrograms, librariesOutput, runLibrariesProgram } from './cluster-tests.ts';
import { bindingProgram } from './first-program.ts';
import { Project, repository } from './project.ts';
import { expectReadmeExamples, readmeNodes } from './readme.ts';

// This installs and builds the whole workspace, which takes up to two minutes on two cores.
test("installed from a git URL, Skerry runs the README's examples and provides every library", async () => {
  const project = new Project();
  onTestFinished(() => project.remove(), 30_000);
  await project.run('npm', 'install', '--no-audit', '--no-fund', '--prefer-offline', `git+file://${repository}`);
  const basePort = await freeBasePort();
  await project.startDev(basePort, readmeNodes);
  const endpoint = `ws://127.0.0.1:${basePort + 110}`;

  // A git URL installs one package, which exports `@skerry/client` as `skerry/client`.
  await expectReadmeExamples(project, basePort, 'skerry/');
  expect(await project.run(project.bin('skerry'), 'kv', 'get', 'tour/mode')).toBe('slow\n');

  await project.run(project.bin('skerry'), 'upgrade', 'finalize');
  project.write('binding.mjs', bindingProgram('skerry/', endpoint));
  expect(await project.run(process.execPath, 'binding.mjs')).toBe('fast\n');

  await compileClusterPrograms(project, 'skerry/');
  expect(await runLibrariesProgram(project)).toBe(librariesOutput);
});
