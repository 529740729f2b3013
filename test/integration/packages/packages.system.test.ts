import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { chromiumPath, launch } from '../../lib/chromium.ts';
import { freeBasePort } from '../../lib/ports.ts';
import { openPage } from '../console/browser.ts';
import { bindingProgram, printed, program } from './first-program.ts';
import { Project, repository, tsc, vite } from './project.ts';

const basePort = await freeBasePort();
const endpoint = `ws://127.0.0.1:${basePort + 110}`;
const vitePort = basePort + 5;

const typed = `import { connect, SkerryError, type Client, type Response } from '@skerry/client';
import { bindConfig, type Config } from '@skerry/config';
import { apply, plan, readDirectory } from '@skerry/delivery';
import { getLastLog, lock } from '@skerry/recipes';
import { connect as connectToo } from 'skerry/client';

export async function read(db: Client): Promise<string | null> {
  const response: Response = await db.get('mode');
  return response.value;
}
export const all = [connect, connectToo, SkerryError, bindConfig, getLastLog, lock, apply, plan, readDirectory];
export type Bound = Config<number>;
// @ts-expect-error: the types are there, and no \`any\`.
export const wrong: number = (await connect({ endpoints: [] })).get('mode');
`;

const { packageManager } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8')) as {
  readonly packageManager: string;
};

function tarballsIn(folder: string): string[] {
  return readdirSync(folder).map((name) => join(folder, name));
}

describe('packages installed in an empty directory outside the repository', { timeout: 180_000 }, () => {
  const project = new Project();
  const tarballs = join(repository, 'dist', 'packages');

  beforeAll(async () => {
    await project.run(process.execPath, join(repository, 'infra', 'run.mjs'), 'pack');
    const files = tarballsIn(tarballs);
    expect(files).toHaveLength(5);
    await project.run('npm', 'install', '--no-audit', '--no-fund', '--prefer-offline', ...files);
    await project.startDev(basePort);
    await project.run(project.bin('skerry'), 'upgrade', 'finalize');
  }, 180_000);

  afterAll(() => project.remove(), 30_000);

  test('provide a working CLI and server', async () => {
    await project.run(project.bin('skerry'), 'kv', 'set', 'greeting', 'hello');
    expect(await project.run(project.bin('skerry'), 'kv', 'get', 'greeting')).toBe('hello\n');
    await project.run(project.bin('skerry'), 'doc', 'set', 'note', '{"title":"Shopping"}');
    const served = await fetch(`${endpoint.replace('ws:', 'http:')}/v1/doc/note?raw`);
    expect(await served.text()).toBe('{"title":"Shopping"}');
    expect(await project.run(project.bin('skerry'), 'lock', 'l', '--', 'echo', 'held')).toBe('held\n');
  });

  test('run a short program that imports @skerry/client', async () => {
    project.write('program.js', program('@skerry/client', endpoint));
    expect(await project.run(process.execPath, 'program.js')).toBe(printed);
  });

  test('run a short program that imports skerry/client', async () => {
    project.write('inside.js', program('skerry/client', endpoint));
    expect(await project.run(process.execPath, 'inside.js')).toBe(printed);
  });

  test.each(['@skerry/', 'skerry/'])(
    'run a program that applies a file and binds it with %sdelivery and its sibling packages',
    async (scope) => {
      project.write('binding.mjs', bindingProgram(scope, endpoint));
      expect(await project.run(process.execPath, 'binding.mjs')).toBe('fast\n');
    },
  );

  test('run the program of "Configuration from git" on the example repository', async () => {
    const [, text = ''] = /```ts\n(.*?)```/s.exec(readFileSync(join(repository, 'docs', 'git.md'), 'utf8')) ?? [];
    cpSync(join(repository, 'examples', 'config-repo'), join(project.folder, 'config-repo'), { recursive: true });
    project.write('apply.mjs', text.replace('ws://127.0.0.1:7110', endpoint));
    expect(await project.run(process.execPath, 'apply.mjs')).toMatch(
      /^create prod\/checkout\/region-2\/app.yaml$.*^prod\/search\/ applied$/ms,
    );
    const check = ['plan', '--check', '--file', 'config-repo/skerry.yaml'];
    expect(await project.run(project.bin('skerry'), ...check)).toContain('no changes');
  });

  test.each(['@skerry/delivery', 'skerry/delivery'])(
    'parse a manifest with %s, and include its JSON Schema',
    async (name) => {
      project.write('broken.json', '{');
      project.write(
        'own.yaml',
        "targets: [{ prefix: a, from: ., exclude: ['*', '!/broken.json'], schemas: { '*': {} } }]",
      );
      project.write(
        'manifest.mjs',
        `import { readRepository } from '${name}';
const [{ files, check }] = (await readRepository('own.yaml')).targets;
for (const [path, value] of files) console.log(path, check(path, value)[0].rule);`,
      );
      expect(await project.run(process.execPath, 'manifest.mjs')).toBe('broken.json syntax\n');
      const folder = join(project.folder, 'node_modules', name.replace(/^skerry.*/, 'skerry'));
      expect(readFileSync(join(folder, 'manifest.schema.json'), 'utf8')).toContain('"targets"');
    },
  );

  test.each(['nodenext', 'bundler'])(
    'type-check in strict TypeScript with module resolution %s',
    async (resolution) => {
      project.write('typed.ts', typed);
      const module = resolution === 'bundler' ? 'esnext' : resolution;
      const options = ['--noEmit', '--strict', '--target', 'es2022', '--types', '', '--module', module];
      await project.run(process.execPath, tsc, ...options, '--moduleResolution', resolution, 'typed.ts');
    },
  );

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

  test('also work when pnpm installs them', async () => {
    const other = new Project();
    try {
      // Documents need it, and pnpm lends nobody what another package has.
      const packages = [...tarballsIn(tarballs), '@automerge/automerge'];
      await other.run('npx', '--yes', packageManager, 'add', '--prefer-offline', ...packages);
      other.write('program.js', program('@skerry/client', endpoint));
      expect(await other.run(process.execPath, 'program.js')).toBe(printed);
      expect(await other.run(other.bin('skerry'), 'kv', 'get', 'mode', '--endpoint', endpoint)).toBe('slow\n');
    } finally {
      await other.remove();
    }
  });
});
