import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'rolldown';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { freeBasePort } from '../../support/ports.ts';
import { expectTimeBelow } from '../../support/timing.ts';
import { outcome, runInNode, scopes, writeMain } from './bundlers.ts';
import { compileClusterPrograms, librariesOutput, runExampleTests, runLibrariesProgram } from './cluster-tests.ts';
import { bindingProgram, printed, program } from './first-program.ts';
import { compileManual } from './manual-types.ts';
import { Project, repository, tarballs, tsc } from './project.ts';
import { expectRolloutExample } from './readme.ts';

const basePort = await freeBasePort();
const endpoint = `ws://127.0.0.1:${basePort + 110}`;

const typed = `import { connect, SkerryError, type Client, type Response } from '@skerry/client';
import { bindConfig, type Config } from '@skerry/config';
import { apply, plan, readDirectory } from '@skerry/delivery';
import { getLastLog, lock } from '@skerry/recipes';
import { startCluster } from '@skerry/testing';
import { connect as connectToo } from 'skerry/client';

export async function read(db: Client): Promise<string | null> {
  const response: Response = await db.get('mode');
  return response.value;
}
export const all = [connect, connectToo, SkerryError, bindConfig, getLastLog, lock, apply, plan, readDirectory, startCluster];
export type Bound = Config<number>;
// @ts-expect-error: the types are there, and no \`any\`.
export const wrong: number = (await connect({ endpoints: [] })).get('mode');
`;

describe('packages installed in an empty directory outside the repository', { timeout: 180_000 }, () => {
  const project = new Project();

  beforeAll(async () => {
    await project.installPacked();
    expect(tarballs()).toHaveLength(7);
    await project.startDev(basePort, '1,1,1');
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

  test("run the README's staged rollout", () => expectRolloutExample(project, basePort, '@skerry/'));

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

  test("compile the manual's examples in strict mode, with exactOptionalPropertyTypes", () => compileManual(project));

  test.each(['@skerry/', 'skerry/'])(
    "provide %stesting, whose clients are the application's own, and which prints nothing and lets the process exit",
    async (scope) => {
      await compileClusterPrograms(project, scope);
      expect(await runLibrariesProgram(project)).toBe(librariesOutput);
    },
  );

  // The release tier does this with Next.js, webpack and esbuild. Like esbuild, this gives an ES module no `require`.
  test.each(scopes)('run from a bundle of all entry points %s*, without node_modules', async (scope) => {
    const input = writeMain(project, { scope, condition: 'default', endpoint });
    const dir = temporaryDirectory();
    const output = { dir, entryFileNames: 'main.mjs', chunkFileNames: '[hash].mjs', polyfillRequire: false };
    await build({ input, platform: 'node', logLevel: 'silent', output });
    expect(await runInNode(dir, 'main.mjs')).toEqual(outcome('default', 'Shopping'));
  });

  test.each(scopes)('need no module of Node.js in the entry points %s* for browsers', async (scope) => {
    const input = writeMain(project, { scope, condition: 'browser', endpoint });
    const problems: string[] = [];
    await build({ input, platform: 'browser', write: false, onLog: (_, { message }) => void problems.push(message) });
    expect(problems).toEqual([]);
  });

  describe('provide a test cluster', () => {
    beforeAll(() => compileClusterPrograms(project, '@skerry/', 'es2022,dom,esnext.disposable'));

    test.each(['vitest', 'node:test'] as const)('on which a test of %s passes within two seconds', async (runner) => {
      const timesMs = await runExampleTests(project, runner, 1);
      expect(timesMs).toHaveLength(1);
      expectTimeBelow(Math.max(...timesMs), 2_000);
    });
  });
});
