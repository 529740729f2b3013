import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { chromiumPath, launch } from '../../support/chromium.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import { Program } from '../../support/harness/program.ts';
import { freeBasePort } from '../../support/ports.ts';
import { openPage } from '../console/browser.ts';
import { expectNoRaces, expectRacesFound, type Search } from '../races/search.ts';
import { expectUnitTestsPass, shopThroughOutage } from '../shop/journey.ts';
import { compileClusterPrograms, librariesOutput, runExampleTests, runLibrariesProgram } from './cluster-tests.ts';
import { printed, program } from './first-program.ts';
import { Project, repository, tarballs, vite } from './project.ts';
import { expectReadmeExamples, readmeNodes } from './readme.ts';

/* The packed packages with the README's examples, and with third-party tools: vite, vitest, a browser and pnpm. */

const basePort = await freeBasePort();
const endpoint = `ws://127.0.0.1:${basePort + 110}`;
const vitePort = basePort + 5;

const { packageManager } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8')) as {
  readonly packageManager: string;
};

describe('packages installed in an empty directory outside the repository', () => {
  const project = new Project();

  beforeAll(async () => {
    await project.installPacked();
    await project.startDev(basePort, readmeNodes);
  }, 180_000);

  afterAll(() => project.remove(), 30_000);

  test("run the README's examples", () => expectReadmeExamples(project, basePort, '@skerry/'));

  // The client's build for browsers needs a real one.
  test.skipIf(chromiumPath === null)(
    'provide a client that works in a browser through the vite dev server (skipped without chromium)',
    async () => {
      project.write(
        'index.html',
        '<!doctype html><title>Page</title><p></p><script type="module" src="/page.js"></script>',
      );
      project.write(
        'page.js',
        `${program('@skerry/client', endpoint).replace('console.log(', 'show(')}
function show(...words) { document.querySelector('p').textContent = words.join(' '); }`,
      );
      const server = project.start(process.execPath, vite, '--port', String(vitePort), '--strictPort');
      await server.prints('localhost');
      const browser = await launch();
      try {
        const { page, problems } = await openPage(browser, `http://localhost:${vitePort}/`);
        await page.getByText(printed.trim()).waitFor();
        expect(problems).toEqual([]);
      } finally {
        await browser.close();
      }
    },
  );

  test.each(['vitest', 'node:test'] as const)(
    'provide a test cluster that ten files of %s run at the same time',
    async (runner) => {
      await compileClusterPrograms(project, '@skerry/');
      expect(await runExampleTests(project, runner, 10)).toHaveLength(10);
    },
  );

  test('also work when pnpm installs them', async () => {
    const other = new Project();
    try {
      // Documents need it, and pnpm lends nobody what another package has.
      const packages = [...tarballs(), '@automerge/automerge'];
      await other.run('npx', '--yes', packageManager, 'add', '--prefer-offline', ...packages);
      other.write('program.js', program('@skerry/client', endpoint));
      expect(await other.run(process.execPath, 'program.js')).toBe(printed);
      expect(await other.run(other.bin('skerry'), 'kv', 'get', 'mode', '--endpoint', endpoint)).toBe('slow\n');
      await compileClusterPrograms(other, '@skerry/');
      expect(await runLibrariesProgram(other)).toBe(librariesOutput);
    } finally {
      await other.remove();
    }
  });
});

test('simulate from the tarballs finds each known race from nine of ten seeds, and none in 1,000 runs of each right recipe', async () => {
  const project = new Project();
  onTestFinished(() => project.remove(), 30_000);
  await project.installPacked();
  await project.run('npm', 'install', '--no-audit', '--no-fund', '--prefer-offline', 'express-session@1');
  for (const file of ['recipes.mjs', 'scenarios.mjs', 'search.mjs'])
    cpSync(join(repository, 'test', 'integration', 'races', file), join(project.folder, file));
  const search: Search = (...args) => project.run(process.execPath, 'search.mjs', ...args);
  await Promise.all([expectRacesFound(search, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]), expectNoRaces(search, 1_000)]);
}, 10_800_000);

// The journey needs a browser and a NATS server. It shares this file, because packing replaces the tarballs.
test.skipIf(chromiumPath === null || !hasNatsServer)(
  'the shop runs from the tarballs, on nine nodes over NATS (skipped without chromium or nats-server)',
  async () => {
    const project = new Project();
    onTestFinished(() => project.remove(), 30_000);
    await project.installPacked();
    cpSync(join(repository, 'examples', 'shop'), project.folder, { recursive: true });
    await expectUnitTestsPass((...args) => project.start(process.execPath, ...args));

    const shopPort = await freeBasePort();
    const dev = new DevProcess(shopPort, ['--link', 'nats']);
    onTestFinished(() => dev.stop());
    await dev.ready();
    const options = { cwd: project.folder, env: { SKERRY_DATA: dev.folder }, isAttached: true };
    const start = (...args: string[]): Program => new Program([process.execPath, ...args], options);
    const browser = await launch();
    onTestFinished(() => browser.close());
    await shopThroughOutage(browser, { endpoint: `ws://127.0.0.1:${shopPort + 210}`, start });
  },
);
