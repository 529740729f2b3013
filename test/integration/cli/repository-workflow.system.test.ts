import { spawnSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { outputOf, Program } from '../../support/harness/program.ts';
import { until } from '../../support/harness/until.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { readSource } from '../../tidy/source.ts';
import { Checkout } from './repository-checkout.ts';
import { claimsOf, MockGitHub, workflowPath } from './repository-github.ts';
import { Site } from './repository-site.ts';

const has = (...programs: string[]): boolean => spawnSync('which', programs).status === 0;

// Without shellcheck, actionlint silently skips the shell steps.
test.skipIf(!has('actionlint', 'shellcheck'))(
  'the workflow and its script pass the linters (skipped without actionlint and shellcheck)',
  async () => {
    const root = createTestDirectory('workflow');
    onTestFinished(() => removeTestDirectory(root));
    const { directory } = await Checkout.ofExample(root);
    const commands = [
      ['actionlint', workflowPath],
      ['shellcheck', '.github/scripts/with-token.sh'],
    ];
    for (const command of commands) expect(await outputOf(new Program(command, { cwd: directory }))).toBe('');
  },
);

/** The first major version of each action that runs on Node.js 24. GitHub has retired the earlier runtimes. */
const firstVersions: Record<string, number> = {
  'actions/checkout': 5,
  'actions/setup-go': 6,
  'actions/setup-node': 5,
  'mamba-org/setup-micromamba': 3,
};

test.each([
  '.github/workflows/ci.yml',
  `examples/config-repo/${workflowPath}`,
  'examples/config-repo/.github/actions/install-skerry/action.yml',
])('%s uses no action that needs a retired runtime', (path) => {
  const uses = [...readSource(path).text.matchAll(/uses: (\S+)@v(\d+)/g)];
  expect(uses).not.toEqual([]);
  for (const [line, name = '', version] of uses)
    expect(Number(version), line).toBeGreaterThanOrEqual(firstVersions[name] ?? Infinity);
});

// GitHub keeps one waiting job of a concurrency group, and a job that is run again takes that place.
test("the workflow's apply checks out the tip of the branch, so an old job that replaces a newer one applies the newest commit", () => {
  const { jobs } = parse(readSource(`examples/config-repo/${workflowPath}`).text) as {
    jobs: { apply: { steps: object[] } };
  };
  expect(jobs.apply.steps[0]).toMatchObject({ with: { ref: '${{ github.ref }}' } });
});

test('with the role bindings from the manual, a GitHub workflow may write only if a push to main triggered it', async () => {
  const site = await Site.start();
  onTestFinished(() => site.stop());
  const github = await MockGitHub.start(site);
  onTestFinished(() => github.stop());
  const run = async (line: string, claims: object): Promise<string> => {
    const { code, err } = await site.runOn(site.checkout, `${line} --only prod/mailer/`, github.sign(claims));
    return code === 0 ? 'allowed' : err;
  };
  await until('the last binding', async () =>
    (await site.run('access self', github.sign(claimsOf.push))).out.includes('config-apply'),
  );
  const others = [
    { event_name: 'pull_request_target', ref: 'refs/heads/main' },
    { event_name: 'push', ref: 'refs/heads/feature' },
  ];
  for (const claims of [claimsOf.pullRequest, claimsOf.schedule]) {
    expect(await run('plan', claims)).toBe('allowed');
    expect(await run('apply', claims)).toContain('needs "write"');
  }
  for (const claims of others) expect(await run('plan', claims)).toContain('no binding matches');
  expect(await run('plan', { ...claimsOf.push, repository_id: '654321' })).toMatch(/UNAUTHENTICATED|FORBIDDEN/);
  expect(await run('apply', claimsOf.push)).toBe('allowed');
  expect((await site.db.history('prod/mailer/default/app.yaml')).entries).toMatchObject([{ author: 'github:alice' }]);
});
