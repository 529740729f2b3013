import { rolloutStatus } from '@skerry/delivery';
import { rolloutKeys } from '@skerry/delivery-records';
import { expect } from 'vitest';
import { startCli } from '../../support/harness/cli.ts';
import { outputOf, Program } from '../../support/harness/program.ts';
import { expectExit, mailerApp, renameField, search, testWithSite, untilEnforced } from './repository-fixtures.ts';
import { rights } from './repository-site.ts';

/* The pipeline of `examples/config-repo` with jobs that are killed or that run out of order. */

const test = testWithSite();

test('an apply that is killed and run again resumes the same rollout', async ({ site, onTestFinished }) => {
  const { checkout, db } = site;
  const staging = await site.instance('staging/search/');
  const prod = [await site.instance('prod/search/'), await site.instance('prod/search/')];
  const { before, after } = renameField(site);
  await checkout.commit('rename pageSize');

  let release = (): void => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  onTestFinished(release);
  for (const instance of prod) instance.checksWaitFor = released;
  const env = { SKERRY_ENDPOINTS: site.endpoint, SKERRY_ACCESS_TOKEN: await site.token(rights.schemas) };
  const flags = '--bake 50ms --deadline 2m';
  const job = startCli(['apply', ...flags.split(' ')], { cwd: checkout.directory, env });
  onTestFinished(() => job.kill());
  await job.until('a canary in production', () => prod.some((one) => one.runs('app.yaml') === after));
  await job.kill();
  release();
  expect(await job.ended).toMatchObject({
    code: 'SIGKILL',
    stderr: '',
    stdout: expect.stringMatching(/staging\/search\/.*promoted/),
  });
  const { open } = await rolloutStatus(db, 'prod/search/');
  expect(open).toMatchObject({ unattended: false, stages: [{ state: 'running', selected: 1 }, {}, {}] });
  expect(await site.value('prod/search/default/app.yaml')).toBe(before);

  // The killed controller's heartbeat would expire after 15 s. The test deletes it as soon as the second apply waits for that.
  const { entries } = await db.list(rolloutKeys('prod/search/').heartbeat(open?.id ?? '', ''));
  expect(entries).toHaveLength(1);
  const again = new Program(job.command, { cwd: checkout.directory, env });
  onTestFinished(() => again.kill());
  await again.prints('waiting up to 17 s in case the');
  await db.delete(entries[0]?.key ?? '');
  expect(await outputOf(again)).toMatch(/prod\/search\/.*promoted/);
  expect((await rolloutStatus(db, 'prod/search/')).summaries).toMatchObject([{ id: open?.id, state: 'promoted' }]);
  expect((await rolloutStatus(db, 'staging/search/')).summaries).toHaveLength(1);
  for (const instance of [staging, ...prod]) expect(instance.ran('app.yaml')).toEqual([before, after]);
  await untilEnforced(site, 'prod/search/default/app.yaml', { valid: after, invalid: before });
  expectExit(await site.plan('--check'), 0);
});

test('a pipeline with an older commit does not revert a newer commit, whether its clone is full or shallow', async ({
  site,
}) => {
  const { checkout } = site;
  const token = site.token(rights.schemas);
  const mailer = await site.instance('prod/mailer/');
  const original = checkout.read(mailerApp);
  const older = checkout.edit(mailerApp, '600', '900');
  await checkout.commit('send faster');
  // These clones were made before the newer commits existed. The last one knows them.
  const late = [await checkout.clone('full'), await checkout.clone('shallow', '--depth=1')];
  checkout.edit(search.app, '800', '900');
  await checkout.commit('search longer');
  checkout.edit(mailerApp, '900', '600');
  await checkout.commit('send as before');
  const rerun = await checkout.clone('rerun');
  await rerun.git('checkout', 'HEAD~2');

  // No file of the mailer changes here, and its targets must still refuse the older commit.
  expectExit(await site.apply(rights.staged), 0);
  const versions = await site.versions();
  for (const clone of [...late, rerun])
    for (const line of ['apply', 'apply --only prod/mailer/'])
      expect(expectExit(await site.runOn(clone, line, token), 2)).toContain('--allow-older');
  expect(await site.versions()).toEqual(versions);
  expect(mailer.ran('app.yaml')).toEqual([original]);

  expectExit(await site.runOn(rerun, 'apply --allow-older --stages 1 --bake 50ms', token), 0);
  expect(mailer.runs('app.yaml')).toBe(older);
  // This clone lacks the commits since the applied one.
  const next = await checkout.clone('next', '--depth=1');
  expect(expectExit(await site.runOn(next, 'apply --stages 1 --bake 50ms', token), 2)).toContain('--unshallow');
  await next.git('fetch', '--unshallow');
  expectExit(await site.runOn(next, 'apply --stages 1 --bake 50ms', token), 0);
  expect(mailer.ran('app.yaml')).toEqual([original, older, original]);
});
