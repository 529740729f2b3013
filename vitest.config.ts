import { availableParallelism } from 'node:os';
import { defaultExclude, defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { compiledModules, compiledSources } from './test/setup/compiled-sources.ts';
import { ReportWriter } from './test/setup/report-writer.ts';

/*
 * A test file's name selects its tier:
 *
 *   *.test.ts                 npm test              virtual time or no I/O; in test/integration, a few real processes
 *   *.long.test.ts            npm run test:long     virtual time, in files that take more than about three seconds
 *   *.check.test.ts           npm run check         repository rules
 *   *.system.test.ts          npm run test:system   real sockets, disks, timers and programs
 *   *.timed.system.test.ts    the same, and npm run soak, which also asserts their times
 *   *.alone.system.test.ts    npm run test:system   tests whose calls have short deadlines; nothing runs beside them
 *   *.release.test.ts         npm run test:release  system tests that are too slow for CI, or need more programs
 *   *.soak.test.ts            npm run soak          long tests
 *   *.compat.test.ts          npm run compat        slow etcd and Consul clients; it also runs the other tests in test/compat
 *
 * CI leaves out the tests with the option `tags: 'slow'`. The release tier runs every file that contains this text, whole.
 * It does the same for the files that shorten their CI run with `test/lib/short-run.ts`.
 *
 * The projects within a tier differ only in how their files are scheduled.
 */
const otherTiers = '**/*.{long,check,system,release,soak,compat}.test.ts';
const integration = 'test/integration/**';

const workerFlags = [
  // Simulations make much short-lived garbage, and run faster with a larger young generation.
  '--min-semi-space-size=32',
  '--max-semi-space-size=64',
  // The workers keep all cores busy, so helper threads for garbage collection and large optimization units only add work.
  '--single-threaded-gc',
  '--max-inlined-bytecode-size-cumulative=300',
];

/** The tiers in `infra/lib` set this after they have built. Watch mode and `npm run planted` need the sources. */
const isBuilt = process.env['SKERRY_TEST_BUILT'] === '1';

type Options = NonNullable<TestProjectInlineConfiguration['test']>;

function project(
  name: string,
  { exclude = [], setupFiles = [], ...options }: Options,
  isCompiled = isBuilt,
): TestProjectInlineConfiguration {
  // This private export condition resolves every package to its `src`.
  const conditions = isCompiled ? [] : ['skerry:source'];
  return {
    resolve: { conditions },
    ssr: { resolve: { conditions: [...conditions, 'node', 'import', 'module', 'default'] } },
    plugins: isCompiled ? [compiledSources()] : [],
    test: {
      name,
      server: { deps: { external: [compiledModules] } },
      retry: 0,
      // The projects and tiers share the transformed sources, which each would otherwise produce again.
      experimental: { fsModuleCache: true },
      tags: [{ name: 'slow', description: 'runs in the release tier instead of CI' }],
      maxWorkers: '100%',
      execArgv: workerFlags,
      // Timeouts only end a test that hangs. They leave room for a machine that is busy with other work.
      testTimeout: 120_000,
      hookTimeout: 120_000,
      exclude: [...defaultExclude, '**/dist/**', '.cache/**', ...exclude],
      setupFiles: [
        './test/setup/no-stray-output.ts',
        './test/setup/seeded-properties.ts',
        './test/setup/byte-equality.ts',
        ...[setupFiles].flat(),
      ],
      ...options,
    },
  };
}

const all = (suffix: string): string[] => [`{packages,test,infra}/**/*${suffix}.test.ts`];
const serially = (groupOrder: number): Options => ({ maxWorkers: 1, sequence: { groupOrder } });

const virtual: Options = {
  setupFiles: './test/setup/no-io.ts',
  // Files share a process, because loading and optimizing the modules for each would double the time.
  isolate: false,
};
const system: Options = {
  setupFiles: './test/setup/system.ts',
  // These tests wait for timers and other processes about a third of the time.
  maxWorkers: Math.ceil(1.5 * availableParallelism()),
  sequence: { groupOrder: 1 },
};
/** Loading and optimizing the server and the CLI takes longer than most of these files, so they share their processes. */
const sharing = [
  // The tests in `http` stay isolated, because Fastify's injected requests leave timers that would fire in a later file.
  'packages/server/src/{*,!(http)/**/*}.system.test.ts',
  // `commands` runs `skerry server` in its process. That and `login` leave signal handlers.
  'packages/cli/src/{{agent,backup,client,cluster,dev,server,session,startup}/*,commands/!(commands)}.system.test.ts',
  'test/integration/{agent,chart,cli,deploy,faults,http,link-nats,monitoring,region,schemas,secure,versions}/!(login).system.test.ts',
  'packages/{link-direct,storage-lmdb}/src/**/!(folder-lock).system.test.ts',
];

/** `vi.mock` cannot replace an import of a compiled module, so these files always run on the sources. */
const mocking = [
  'packages/sockets/src/dns/slow-dns.system.test.ts',
  'packages/storage-lmdb/src/folder-lock.system.test.ts',
];

/** The tiers in `infra/lib` set this, and count the tests in that file. */
const reportFile = process.env['SKERRY_TEST_REPORT'];

export default defineConfig({
  test: {
    ...(reportFile !== undefined && { reporters: ['default', new ReportWriter(reportFile)] }),
    projects: [
      project('fast:virtual', { ...virtual, include: all(''), exclude: [otherTiers, integration] }),
      project('fast:processes', {
        include: [`${integration}/*.test.ts`],
        exclude: [otherTiers],
        setupFiles: './test/setup/system.ts',
      }),
      project('long', { ...virtual, include: all('.long') }),
      project('check', { include: all('.check') }),
      project('system', {
        ...system,
        include: all('.system'),
        exclude: [...all('.alone.system'), ...sharing, ...mocking],
      }),
      project('system:mocks', { ...system, include: mocking }, false),
      project('system:shared', { ...system, include: sharing, exclude: all('.alone.system'), isolate: false }),
      project('system:alone', { include: all('.alone.system'), setupFiles: './test/setup/system.ts', ...serially(5) }),
      project('release', { include: all('.release'), testTimeout: 600_000, sequence: { groupOrder: 2 } }),
      project('soak', {
        include: [...all('.soak'), ...all('.timed.system')],
        env: { SKERRY_ASSERT_TIMES: '1' },
        testTimeout: 600_000,
        ...serially(3),
      }),
      project('compat', { include: all('.compat'), testTimeout: 600_000, ...serially(4) }),
    ],
  },
});
