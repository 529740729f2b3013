import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { programPath } from '../lib/programs.ts';
import { compatTest, type Sandbox } from '../lib/scenario.ts';
import { startEtcd } from '../lib/servers.ts';
import { Skerry } from '../lib/skerry.ts';

const row = { client: 'Kubernetes storage suite', needs: ['kubernetes-storage'], timeoutMs: 1_800_000 };

/** The tests that Skerry need not pass, with the reason. Real etcd must fail each of them. */
const omitted: Readonly<Record<string, string>> = {
  RunTestOptionalWatchBookmarksWithCorrectResourceVersion: "needs the API server's watch cache",
};

interface Server {
  readonly endpoints: readonly string[];
  stop(): Promise<void>;
}

async function casesOf(sandbox: Sandbox): Promise<string[]> {
  return (await sandbox.run([programPath('kubernetes-storage')])).trim().split('\n');
}

/** Runs each case on a new server, and resolves to the output of the failed cases by their names. */
async function failuresOf(
  sandbox: Sandbox,
  cases: readonly string[],
  start: () => Promise<Server>,
): Promise<Record<string, string>> {
  const failures: Record<string, string> = {};
  for (const name of cases) {
    const server = await start();
    try {
      const flags = [`-endpoints=${server.endpoints.join(',')}`, `-case=${name}`, '-test.timeout=3m'];
      const program = sandbox.start([programPath('kubernetes-storage'), ...flags]);
      if ((await program.ended).code !== 0) failures[name] = program.describe();
    } finally {
      await server.stop();
    }
  }
  return failures;
}

function functionsOf(cases: readonly string[]): string[] {
  return [...new Set(cases.map((name) => name.replace(/\/.*/, '')))].toSorted();
}

/** The exported tests, according to the suite's source in Go's module cache. */
function exportedTests(): string[] {
  const directory = execFileSync('go', ['list', '-find', '-f', '{{.Dir}}', 'k8s.io/apiserver/pkg/storage/testing'], {
    cwd: fileURLToPath(new URL('go', import.meta.url)),
    encoding: 'utf8',
  }).trim();
  return readdirSync(directory)
    .filter((file) => file.endsWith('.go'))
    .flatMap((file) => readFileSync(join(directory, file), 'utf8').match(/(?<=^func )Run(?!Benchmark)\w+/gm) ?? [])
    .toSorted();
}

function summaryOf(cases: readonly string[]): string {
  const total = functionsOf(cases).length;
  return `${total - Object.keys(omitted).length} of ${total}`;
}

const scenario = 'passes every exported test that etcd passes';

compatTest({ ...row, scenario, needs: [...row.needs, 'etcd'] }, 'real', async (sandbox) => {
  const cases = await casesOf(sandbox);
  expect(functionsOf(cases)).toEqual(exportedTests());
  const flags = ['--unsafe-no-fsync', '--watch-progress-notify-interval=1s'];
  const failures = await failuresOf(sandbox, cases, () => startEtcd({ flags }));

  expect(failures).toEqual(Object.fromEntries(Object.keys(omitted).map((name) => [name, expect.any(String)])));
  const reasons = Object.entries(omitted).map(([name, reason]) => `${name} ${reason}`);
  sandbox.report([summaryOf(cases), ...reasons].join('; '));
});

compatTest({ ...row, scenario }, 'skerry', async (sandbox) => {
  const cases = await casesOf(sandbox);
  const required = cases.filter((name) => !(name in omitted));
  const failures = await failuresOf(sandbox, required, async () => {
    const skerry = await Skerry.start({ protocols: ['etcd'] });
    return { endpoints: skerry.endpoints('etcd'), stop: () => skerry.stop() };
  });

  expect(failures).toEqual({});
  sandbox.report(summaryOf(cases));
});
