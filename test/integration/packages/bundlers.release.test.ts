import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { chromiumPath, launch } from '../../support/chromium.ts';
import { removeTestDirectory } from '../../support/directories.mjs';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { outputOf, type Program } from '../../support/harness/program.ts';
import { freeBasePort } from '../../support/ports.ts';
import { openPage } from '../console/browser.ts';
import {
  installAutomerge,
  outcome,
  removeAutomerge,
  runInNode,
  scopes,
  writeApplication,
  writeMain,
  type Condition,
} from './bundlers.ts';
import { Project, vite } from './project.ts';

/* Every published entry point in the bundles of Next.js, webpack and esbuild, which get no configuration for Skerry. */

const tools = ['next@16.5.3', 'react@19.3.1', 'react-dom@19.3.1', 'webpack@5.114.5', 'esbuild@0.28.2'];

const basePort = await freeBasePort();
const endpoint = `ws://127.0.0.1:${basePort + 110}`;
const httpPort = String(basePort + 5);
const origin = `http://127.0.0.1:${httpPort}`;

const project = new Project();

beforeAll(async () => {
  await project.installPacked();
  await project.run('npm', 'install', '--no-audit', '--no-fund', '--prefer-offline', ...tools);
  await project.startDev(basePort);
}, 300_000);

afterAll(() => project.remove(), 30_000);

interface Bundler {
  readonly name: string;
  readonly condition: Condition;
  /** The bundle's main file. In Node.js, its extension selects the module system. */
  readonly file: string;
  readonly build: (entry: string, directory: string) => Promise<unknown>;
}

function esbuild(platform: 'node' | 'browser', format: 'esm' | 'cjs'): Bundler {
  const file = platform === 'node' && format === 'cjs' ? 'main.cjs' : 'main.mjs';
  const flags = ['--bundle', `--platform=${platform}`, `--format=${format}`];
  return {
    name: `esbuild (${platform}, ${format})`,
    condition: platform === 'node' ? 'default' : 'browser',
    file,
    build: (entry, directory) =>
      project.run(project.bin('esbuild'), entry, ...flags, `--outfile=${join(directory, file)}`),
  };
}

/** Fails on errors only. A missing optional package is a warning. */
const webpackProgram = `require('webpack')(JSON.parse(process.argv[1]), (error, stats) => {
  if (error || stats.hasErrors()) throw error ?? new Error(stats.toString('errors-only'));
});`;

function webpack(target: 'node' | 'web'): Bundler {
  const file = target === 'node' ? 'main.cjs' : 'main.js';
  return {
    name: `webpack (${target})`,
    condition: target === 'node' ? 'default' : 'browser',
    file,
    build: (entry, path) => {
      const options = { mode: 'production', target, entry, output: { path, filename: file } };
      return project.run(process.execPath, '-e', webpackProgram, JSON.stringify(options));
    },
  };
}

const forNode = [esbuild('node', 'esm'), esbuild('node', 'cjs'), webpack('node')];
const forBrowsers = [esbuild('browser', 'esm'), esbuild('browser', 'cjs'), webpack('web')];

/** Resolves to the bundle's directory, which has no `node_modules` in or above it. */
async function bundle({ condition, build }: Bundler, scope: string): Promise<string> {
  const directory = temporaryDirectory();
  await build(writeMain(project, { scope, condition, endpoint }), directory);
  return directory;
}

/** Serves the bundle in the directory, and a page that loads its main file. */
async function serve(directory: string, main: string): Promise<void> {
  writeFileSync(join(directory, 'index.html'), `<!doctype html><script type="module" src="${main}"></script>`);
  const flags = ['--outDir', directory, '--host', '127.0.0.1', '--port', httpPort, '--strictPort'];
  const server = project.start(process.execPath, vite, 'preview', ...flags);
  onTestFinished(() => server.kill());
  await server.prints('127.0.0.1');
}

/** Resolves to the result that the page shows. */
async function runInBrowser(path: string): Promise<unknown> {
  const browser = await launch();
  onTestFinished(() => browser.close());
  const { page, problems } = await openPage(browser, origin + path);
  const text = await page.getByText('"value"').innerText();
  expect(problems).toEqual([]);
  return JSON.parse(text);
}

const next = (...args: readonly string[]): Program =>
  project.start('env', 'NEXT_TELEMETRY_DISABLED=1', 'NODE_ENV=production', project.bin('next'), ...args);

/** Writes a route handler for each scope, and a page whose client component has the entry points for browsers. */
function writeNextApplication(): void {
  removeTestDirectory(join(project.folder, '.next'));
  const importOf = (scope: string, condition: Condition): string =>
    `import { run } from '${writeApplication(project, { scope, condition, endpoint }).replace(project.folder, '../..')}';`;
  for (const [at, scope] of scopes.entries()) {
    for (const name of [`route${at}`, `page${at}`]) mkdirSync(join(project.folder, 'app', name), { recursive: true });
    project.write(
      `app/route${at}/route.js`,
      `${importOf(scope, 'default')}
export const GET = async () => new Response(await run());`,
    );
    project.write(
      `app/page${at}/page.js`,
      `'use client';
import { useEffect, useState } from 'react';
${importOf(scope, 'browser')}
function Page() {
  const [text, setText] = useState('');
  useEffect(() => void run().then(setText), []);
  return <p>{text}</p>;
}\nexport default Page;`,
    );
  }
  project.write('app/layout.js', 'export default ({ children }) => <html><body>{children}</body></html>;');
}

async function startNext(): Promise<void> {
  const server = next('start', '--hostname', '127.0.0.1', '--port', httpPort);
  onTestFinished(() => server.kill());
  await server.prints('Ready');
}

describe.each([
  ['with', 'Shopping'],
  ['without', installAutomerge],
])('%s Automerge', (automerge, document) => {
  beforeAll(() => (automerge === 'with' ? undefined : removeAutomerge(project)));

  describe.each(scopes)('the entry points %s*', (scope) => {
    test('run without a bundler', async () => {
      const main = writeMain(project, { scope, condition: 'default', endpoint });
      expect(await runInNode(project.folder, main)).toEqual(outcome('default', document));
    });

    test.for(forNode)('run in a bundle of $name', async (bundler) => {
      expect(await runInNode(await bundle(bundler, scope), bundler.file)).toEqual(outcome('default', document));
    });

    // The builds for browsers need a real one.
    test.skipIf(chromiumPath === null).for(forBrowsers)(
      'run in a bundle of $name (skipped without chromium)',
      async (bundler) => {
        await serve(await bundle(bundler, scope), bundler.file);
        expect(await runInBrowser('/')).toEqual(outcome('browser', document));
      },
    );
  });

  describe.each(['--turbopack', '--webpack'])('after next build %s', (flag) => {
    beforeAll(async () => {
      writeNextApplication();
      await outputOf(next('build', flag));
    }, 600_000);

    // Each test has its own server, because the first client of a process loads Automerge for the others.
    test.each(scopes)('the entry points %s* run in a route handler', async (scope) => {
      await startNext();
      const response = await fetch(`${origin}/route${scopes.indexOf(scope)}`);
      expect(await response.json()).toEqual(outcome('default', document));
    });

    // The builds for browsers need a real one.
    test.skipIf(chromiumPath === null).each(scopes)(
      'the entry points %s* run in a client component (skipped without chromium)',
      async (scope) => {
        await startNext();
        expect(await runInBrowser(`/page${scopes.indexOf(scope)}`)).toEqual(outcome('browser', document));
      },
    );
  });
});

describe('if Automerge is installed but its WebAssembly does not compile', () => {
  const smallLimit = '--wasm-max-module-size=1000000';
  const expected = outcome('default', expect.stringMatching(/^Automerge.* failed to load: .*exceeds maximum/));

  test('the error of an unbundled client names that cause', async () => {
    const main = writeMain(project, { scope: '@skerry/', condition: 'default', endpoint });
    // If a CommonJS file throws below an `import()`, Node.js also reports an unhandled rejection that no code can catch.
    expect(await runInNode(project.folder, smallLimit, '--unhandled-rejections=warn', main)).toEqual(expected);
  });

  test.for(forNode)('the error of a bundle of $name names that cause', async (bundler) => {
    expect(await runInNode(await bundle(bundler, '@skerry/'), smallLimit, bundler.file)).toEqual(expected);
  });
});
