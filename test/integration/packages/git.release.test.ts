import { expect, onTestFinished, test } from 'vitest';
import { freeBasePort } from '../../lib/ports.ts';
import { DevProcess } from '../cli/dev-process.ts';
import { printed, program } from './first-program.ts';
import { Project, repository } from './project.ts';

// This installs and builds the whole workspace, which takes up to two minutes on two cores.
test('a git URL of the repository has the client and the CLI in one package', { timeout: 480_000 }, async () => {
  const project = new Project();
  onTestFinished(() => project.remove());
  await project.run('npm', 'install', '--no-audit', '--no-fund', '--prefer-offline', `git+file://${repository}`);
  const basePort = await freeBasePort();
  const dev = new DevProcess(basePort, ['--regions', '1', '--nodes', '1']);
  onTestFinished(() => dev.stop());
  await dev.ready();
  const endpoint = `ws://127.0.0.1:${basePort + 110}`;
  project.write('program.js', program('skerry/client', endpoint));
  expect(await project.run(process.execPath, 'program.js')).toBe(printed);
  expect(await project.run(project.bin('skerry'), 'kv', 'get', 'mode', '--endpoint', endpoint)).toBe('slow\n');
});
