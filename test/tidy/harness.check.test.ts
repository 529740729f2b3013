import { expect, test } from 'vitest';
import { isTest, readFiles, report, sourceExtensions, type Finding, type SourceFile } from './source.ts';

const harness = /^test\/support\/harness\/|^packages\/apps\/server\/src\/testing\/region\.ts$/;

/** The files that start a node, an agent or a dev cluster without the harness, and why. */
const exceptions: Readonly<Record<string, string>> = {
  'packages/apps/cli/src/shared/invocation/secret-arguments.test.ts': 'tests command lines that are refused',
  'packages/apps/cli/src/delivery/commands/agent/restart-flags.test.ts': 'tests the starts that `skerry agent` refuses',
  'packages/apps/cli/src/commands/commands.system.test.ts': 'tests the starts that `skerry server` refuses',
  'packages/apps/cli/src/commands/dev/run-dev.system.test.ts': 'tests the starts that `skerry dev` refuses',
  'packages/apps/server/src/lifecycle/owner.system.test.ts': 'tests `startServer` itself',
  'packages/apps/server/src/node/certificate-checks.system.test.ts': 'tests `startServer` itself',
  'packages/apps/server/src/node/certificates.system.test.ts': 'tests `startServer` itself',
  'packages/apps/server/src/testing/test-server.ts': 'has a scripted replica and no disk',
  'test/integration/cli/deliver-tutorial.system.test.ts': "runs the manual's commands",
  'test/integration/cli/input-encoding.system.test.ts': 'needs a shell to pass invalid UTF-8',
  'test/integration/deploy/image.ts': "runs the image's command",
  'test/integration/packages/project.ts': 'runs the packed command',
};

const starts: readonly RegExp[] = [
  // The subcommand among the arguments of a process: `[bin, 'agent', ...flags]` or `[...skerry, 'server']`.
  /(?:\[|skerry\(|(?<!'consul'\)),)\s*'(?:server|agent|dev)',\s*(?:'--|\.\.\.)|(?:skerry|[bB]in),\s*'(?:server|agent|dev)'/g,
  // A command line that a helper splits, or that a shell runs.
  /(?<!\b(?:test|describe)\(\s*)['`](?:server|agent|dev) --|\bexec [^\n'`]* (?:server|agent|dev) /g,
  /\bstartServer\(/g,
];

/** With this flag, `skerry server` only prints its settings. */
const startsNothing = /^[^;]{0,40}--print-config/;

function startsIn({ path, text }: SourceFile): Finding[] {
  return starts
    .flatMap((pattern) => [...text.matchAll(pattern)])
    .filter(({ index }) => !startsNothing.test(text.slice(index)))
    .map(({ index }) => ({
      path,
      line: text.slice(0, index).split('\n').length,
      message: 'use Region, Cluster, TestRegion, DevProcess, startAgent or startNodeProgram of test/support/harness',
    }));
}

const findings = ['packages', 'test']
  .flatMap((directory) => readFiles(directory, sourceExtensions))
  .filter(({ path }) => isTest(path) || /^test\/|\/testing\//.test(path))
  // The rules in `test/tidy` and the bugs in `test/planted` only quote code.
  .filter(({ path }) => !harness.test(path) && !/^test\/(?:tidy|planted)\//.test(path))
  .flatMap(startsIn);

test('only the harness starts nodes, agents and dev clusters', () => {
  expect(report(findings.filter(({ path }) => !(path in exceptions)))).toBe('');
});

test('every exception is still needed', () => {
  expect(Object.keys(exceptions).filter((path) => !findings.some((finding) => finding.path === path))).toEqual([]);
});
