import { defaultExclude, defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { compiledModules, compiledSources } from './test/support/vitest/compiled-sources.ts';
import { LongFilesFirst } from './test/support/vitest/long-files-first.ts';
import { ReportWriter } from './test/support/vitest/report-writer.ts';

/*
 * A test file's name states its kind. CONTRIBUTING.md has the rule, and `infra/lib/test-files.mjs` selects `npm test`.
 *
 *   *.test.ts                 CI                    deterministic: virtual time or no I/O
 *   *.system.test.ts          CI                    real sockets, disks, timers and programs
 *   *.timed.system.test.ts    CI                    the same; npm run soak also asserts their times
 *   *.check.test.ts           CI, npm run check     repository rules
 *   *.release.test.ts         npm run test:release  scale, real faults, third-party programs, the previous release, more seeds
 *   *.soak.test.ts            npm run soak          random search, and wall-clock limits
 *   *.compat.test.ts          npm run compat        third-party etcd and Consul software; it runs all tests in test/compat
 *
 * The three system projects differ only in how their files are loaded.
 */
const otherKinds = '**/*.{check,system,release,soak,compat}.test.ts';

const workerFlags = [
  // Simulations make much short-lived garbage, and run faster with a larger young generation.
  '--min-semi-space-size=32',
  '--max-semi-space-size=64',
  // The workers keep all cores busy, so helper threads for garbage collection and large optimization units only add work.
  '--single-threaded-gc',
  '--max-inlined-bytecode-size-cumulative=300',
];

/** The commands in `infra/lib` and `npm run planted` set this after they have built. Watch mode needs the sources. */
const isBuilt = process.env['SKERRY_TEST_BUILT'] === '1';

/** CI runs the tests without real timeouts at a low priority, where they can wait long for the CPU. */
const timeoutMs = process.env['SKERRY_TEST_BACKGROUND'] === '1' ? 900_000 : 120_000;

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
      // A file runs one cluster at a time, and a cluster with real timeouts needs a core. All projects share these workers.
      maxWorkers: '100%',
      execArgv: workerFlags,
      // Timeouts only end a test that hangs. They leave room for a machine that is busy with other work.
      testTimeout: timeoutMs,
      hookTimeout: timeoutMs,
      exclude: [...defaultExclude, '**/dist/**', '.cache/**', ...exclude],
      setupFiles: [
        './test/support/vitest/no-stray-output.ts',
        './test/support/vitest/seeded-properties.ts',
        './test/support/vitest/byte-equality.ts',
        ...[setupFiles].flat(),
      ],
      ...options,
    },
  };
}

const all = (suffix: string): string[] => [`{packages,test,infra}/**/*${suffix}.test.ts`];
const serially = (groupOrder: number): Options => ({ maxWorkers: 1, sequence: { groupOrder } });

/** Files share a process, because loading and optimizing the modules for each would double the time. */
const sharedProcess: Options = {
  isolate: false,
  // Each test discards its nodes. V8 would then forget the shapes of their classes, and compile their code again for the next test.
  execArgv: [...workerFlags, '--retain-maps-for-n-gc=1000000', '--no-flush-bytecode', '--heap-growing-percent=200'],
};
const virtual: Options = { ...sharedProcess, setupFiles: './test/support/vitest/no-io.ts' };
const system: Options = {
  setupFiles: ['./test/support/vitest/system.ts', ...(isBuilt ? ['./test/support/vitest/bundled-workers.ts'] : [])],
};
/** Loading and optimizing the server and the CLI takes longer than most of these files, so they share their processes. */
const sharing = [
  'packages/apps/{node,server}/src/**/*.system.test.ts',
  // `commands` runs `skerry server` in its process. That and `login` leave signal handlers.
  'packages/apps/cli/src/{commands/*,shared/!(waiting),startup}/*.system.test.ts',
  'test/integration/{agent,chart,cli,deploy,errors,expiry,fleet,http,link-nats,merged,monitoring,region,rules,scenarios,schemas,secure,storage,versions}/!(login).system.test.ts',
  'test/integration/console/overview.system.test.ts',
  'test/compat/consul/*.system.test.ts',
  'packages/store/{link-direct,storage-lmdb}/src/**/*.system.test.ts',
  'packages/delivery/agent/src/*.system.test.ts',
];

/** `vi.mock` cannot replace an import of a compiled module, so these files always run on the sources. */
const mocking = [
  'packages/shared/sockets/src/dns/slow-dns.system.test.ts',
  'packages/shared/directory-lock/src/folder-lock.system.test.ts',
];

/** The commands in `infra/lib` set this, and count the tests in that file. */
const reportFile = process.env['SKERRY_TEST_REPORT'];

export default defineConfig({
  test: {
    ...(reportFile !== undefined && { reporters: ['default', new ReportWriter(reportFile)] }),
    sequence: { sequencer: LongFilesFirst },
    projects: [
      project('virtual', { ...virtual, include: all(''), exclude: [otherKinds] }),
      // The checks only read the repository, so they share their processes and the loaded CLI.
      project('check', { include: all('.check'), isolate: false }),
      project('system', { ...system, include: all('.system'), exclude: [...sharing, ...mocking] }),
      project('system:mocks', { ...system, include: mocking }, false),
      project('system:shared', { ...system, ...sharedProcess, include: sharing }),
      project('release', { ...system, include: all('.release'), testTimeout: 600_000 }),
      project('soak', {
        include: [...all('.soak'), ...all('.timed.system')],
        env: { SKERRY_ASSERT_TIMES: '1' },
        testTimeout: 600_000,
        ...serially(1),
      }),
      project('compat', { include: all('.compat'), testTimeout: 600_000, ...serially(2) }),
    ],
  },
});
