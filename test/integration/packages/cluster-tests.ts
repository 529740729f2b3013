import { mkdirSync, realpathSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { repository, tsc, type Project } from './project.ts';

/* An application's tests that use the test cluster. `scope` starts the name of each package: `@skerry/` or `skerry/`. */

/** Needs no types of Node.js, which would hide a missing declaration of `Symbol.asyncDispose`. */
const example = (scope: string): string => `import type { Client } from '${scope}client';
import { startCluster } from '${scope}testing';

export async function countVisits(whileCut = async () => {}) {
  await using cluster = await startCluster({ regions: { eu: 3, us: 1 } });
  const eu: Client = await cluster.connect('eu'), us = await cluster.connect('us');
  // @ts-expect-error: the client's type is not \`any\`.
  us satisfies number;
  cluster.cut('eu', 'us');
  await eu.counter('visits').add(2);
  await us.counter('visits').add(3);
  await whileCut();
  cluster.heal();
  await cluster.converged();
  return [(await eu.counter('visits').get()).value, (await us.counter('visits').get()).value];
}
`;

/** Prints one line, and must exit by itself. */
const libraries = (scope: string): string => `import { Client, SkerryError } from '${scope}client';
import { bindConfig } from '${scope}config';
import { apply, plan } from '${scope}delivery';
import { lock } from '${scope}recipes';
import { startCluster } from '${scope}testing';
import { countVisits } from './example.js';

const cluster = await startCluster({ regions: { eu: 1 } });
const db = await cluster.connect('eu');
const hold = await lock(db, 'deploy');
await apply(db, await plan(db, new Map([['mode', new TextEncoder().encode('fast')]]), { prefix: 'app/' }), {});
await hold.release();
const validate = (value: unknown) => ({ value });
const schema = { '~standard': { version: 1, vendor: 'test', validate } } as const;
const config = await bindConfig(db, { prefix: 'app/', schema, format: 'text' });
await db.document('note').change((draft) => {
  draft.title = 'Shopping';
});
const error: unknown = await db.counter('app/mode').add(1).catch((thrown) => thrown);
console.log(JSON.stringify({
  isClient: db instanceof Client,
  code: error instanceof SkerryError && error.code,
  config: config.value,
  note: (await db.document('note').get()).value,
  visits: (await countVisits()).join(),
}));
await config.close();
await cluster.close();
`;

export const librariesOutput = `${JSON.stringify({
  isClient: true,
  code: 'WRONG_TYPE',
  config: { mode: 'fast' },
  note: { title: 'Shopping' },
  visits: '5,5',
})}\n`;

/** Compiles `example.ts` and `libraries.ts` into the directory `out`, and checks all declarations that they use. */
export async function compileClusterPrograms(project: Project, scope: string, lib = 'es2022,dom'): Promise<void> {
  project.write('example.ts', example(scope));
  project.write('libraries.ts', libraries(scope));
  const options = ['--strict', '--target', 'es2022', '--lib', lib, '--types', '', '--module', 'nodenext'];
  await project.run(process.execPath, tsc, ...options, '--outDir', 'out', 'libraries.ts');
}

/** Resolves to everything that `libraries.ts` prints, on both streams. */
export async function runLibrariesProgram(project: Project): Promise<string> {
  return project.run('sh', '-c', '"$0" out/libraries.js 2>&1', process.execPath);
}

export type Runner = 'vitest' | 'node:test';

/**
 * Runs the compiled example in `count` test files. Each waits, with its cluster running, until all have one.
 * Resolves to the time that each passed test took in milliseconds, including the import of the packages.
 */
export async function runExampleTests(project: Project, runner: Runner, count: number): Promise<number[]> {
  const directory = `${runner.replace(':', '-')}-${count}`;
  mkdirSync(join(project.folder, directory, 'running'), { recursive: true });
  const files = Array.from({ length: count }, (_, at) => `${directory}/${at}.test.js`);
  for (const file of files) project.write(file, testFile(runner, `${directory}/running`, count));
  const flags =
    runner === 'vitest'
      ? [linkVitest(join(project.folder, directory)), 'run', `--maxWorkers=${count}`, '--reporter=default']
      : ['--test', `--test-concurrency=${count}`];
  // At this priority, ten processes take the CPU share of one, so they do not starve the clusters of other test files.
  const niceness = count > 1 ? '10' : '0';
  const output = await project.run('nice', '-n', niceness, process.execPath, ...flags, ...files);
  return Array.from(output.matchAll(/passed in (\d+) ms/g), ([, ms]) => Number(ms));
}

/** Vitest compiles the TypeScript itself. */
const testFile = (runner: Runner, running: string, count: number): string => `import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { test } from '${runner}';

test('both regions count all visits', { timeout: 120_000 }, async () => {
  const startMs = performance.now();
  const { countVisits } = await import('${runner === 'vitest' ? '../example.ts' : '../out/example.js'}');
  const visits = await countVisits(async () => {
    writeFileSync('${running}/' + process.pid, '');
    while (readdirSync('${running}').length < ${count}) await setTimeout(20);
  });
  assert.deepEqual(visits, [5n, 5n]);
  console.log('passed in ' + Math.ceil(performance.now() - startMs) + ' ms');
});
`;

/** Makes this repository's vitest available in the directory, which saves installing it. Returns the path of its command. */
function linkVitest(directory: string): string {
  const vitest = realpathSync(join(repository, 'node_modules', 'vitest'));
  mkdirSync(join(directory, 'node_modules'));
  symlinkSync(vitest, join(directory, 'node_modules', 'vitest'));
  return join(vitest, 'vitest.mjs');
}
