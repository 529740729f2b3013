import type { TargetResult } from '@skerry/delivery';
import { describe, expect } from 'vitest';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { until } from '../../support/harness/until.ts';
import {
  accepts,
  expectExit,
  mailerApp,
  renameField,
  search,
  testWithSite,
  untilEnforced,
} from './repository-fixtures.ts';
import { rights, Site, type Instance } from './repository-site.ts';

/* `examples/config-repo` goes through its pipeline as git commits. Each test starts with a new checkout and an empty store. */

const test = testWithSite();

/** The state of each target that `apply -o json` did not leave unchanged, with its reason. */
function outcomesOf(result: CommandResult, code: number): Record<string, string> {
  expectExit(result, code);
  const { results } = JSON.parse(result.out) as { results: readonly TargetResult[] };
  const changed = results.filter(({ state }) => state !== 'unchanged');
  return Object.fromEntries(changed.map(({ prefix, state, reason }) => [prefix, `${state} ${reason ?? ''}`.trim()]));
}

async function untilRunning(instances: readonly Instance[], file: string, content: string): Promise<void> {
  await until(`all instances to run ${content}`, () => instances.every((one) => one.runs(file) === content));
}

describe('the example repository:', () => {
  test('each command works with its minimal permissions, and writes nothing with fewer', async ({ empty: site }) => {
    const { checkout } = site;
    const noCluster = { env: { SKERRY_ENDPOINTS: undefined } };
    expectExit(await skerry('', ['plan', '--offline', '--file', checkout.manifest], noCluster), 0);
    const stagingReader = site.token(rights.plan, ['staging/']);
    expect(expectExit(await site.runOn(checkout, 'plan', stagingReader), 1)).toContain('"read" on all of "prod/');
    expectExit(await site.runOn(checkout, 'plan --only staging/**', stagingReader), 0);
    expect(expectExit(await site.plan('-o markdown'), 0)).toContain('eu.payments.example.com');
    expectExit(await site.plan('--check'), 2);

    expect(expectExit(await site.apply(rights.plan), 1)).toContain('"write"');
    expect(expectExit(await site.apply(rights.staged), 1)).toContain('"schema"');
    expect(await site.versions()).toEqual({});
    expectExit(await site.apply(rights.schemas), 0);
    expectExit(await site.plan('--check'), 0);

    // Staging has no instance, so it would be written directly if the missing right were found late.
    const mailer = await site.instance('prod/mailer/');
    const faster = checkout.edit(mailerApp, '600', '900');
    checkout.write('services/mailer/base/default/footer.txt', 'Thank you\n');
    await checkout.commit('send faster');
    const versions = await site.versions();
    expect(expectExit(await site.apply(rights.direct), 1)).toContain('"watch"');
    expect(await site.versions()).toEqual(versions);
    expect(outcomesOf(await site.apply(rights.staged, '-o json'), 0)).toEqual({
      'staging/mailer/': 'applied no-instances',
      'prod/mailer/': 'promoted',
    });
    expect(mailer.runs('app.yaml')).toBe(faster);
    const [last] = (await site.db.history('prod/mailer/default/app.yaml')).entries;
    expect(last?.message).toBe(await checkout.git('log', '-1', '--format=%h %s'));

    const urgent = checkout.edit(mailerApp, '900', '300');
    await checkout.commit('slow down');
    expect(outcomesOf(await site.runOn(checkout, 'apply --no-stages -o json', site.token(rights.direct)), 0)).toEqual({
      'prod/mailer/': 'applied',
    });
    await untilRunning([mailer], 'app.yaml', urgent);
  });

  test("the pipeline needs no flag for the first apply, during a deployment, or during a region's outage", async ({
    onTestFinished,
  }) => {
    const site = await Site.start({ hasSecondRegion: true });
    onTestFinished(() => site.stop());
    const { checkout } = site;
    expectExit(await site.apply(rights.schemas), 0);
    const old = await site.instance('staging/checkout/');
    const [near, far] = [await site.instance('prod/checkout/'), await site.instance('prod/checkout/', 'region-2')];
    const outcomes = {
      'staging/checkout/': 'promoted',
      'staging/mailer/': 'applied no-instances',
      'staging/search/': 'applied no-instances',
      'prod/checkout/': 'promoted',
      'prod/mailer/': 'applied no-instances',
      'prod/search/': 'applied no-instances',
    };

    // A deployment replaces staging's only instance while it runs the candidate.
    let resumeChecks = (): void => {};
    old.checksWaitFor = new Promise((resolve) => (resumeChecks = resolve));
    const first = checkout.edit('common/default/http.yaml', 'retries: 2', 'retries: 3');
    await checkout.commit('retry more often');
    const applying = site.apply(rights.staged, '-o json');
    await untilRunning([old], 'http.yaml', first);
    const successor = await site.instance('staging/checkout/');
    resumeChecks();
    await old.stop();
    expect(outcomesOf(await applying, 0)).toEqual(outcomes);
    await untilRunning([successor, near, far], 'http.yaml', first);

    await site.second?.secure.region.kill('b');
    await until('the outage', async () => (await site.db.regions()).some(({ state }) => state === 'down'));
    const second = checkout.edit('common/default/http.yaml', 'retries: 3', 'retries: 4');
    await checkout.commit('retry even more often');
    const applied = await site.apply(rights.staged, '-o json');
    expect(outcomesOf(applied, 0)).toEqual(outcomes);
    expect(applied.out + applied.err).toContain('region-2 is unreachable');
    expect([successor, near, far].map((one) => one.runs('http.yaml'))).toEqual([second, second, first]);
  });

  test('each instance gets the files of its environment and region, and applying the same commit again writes nothing', async ({
    site,
  }) => {
    const { checkout } = site;
    const staging = await site.instance('staging/checkout/');
    const prod = [await site.instance('prod/checkout/'), await site.instance('prod/checkout/', 'region-2')];
    const file = (path: string): string => checkout.read(`services/checkout/${path}`);
    expect([staging, ...prod].map((one) => [one.runs('app.yaml'), one.runs('logging.yaml')])).toEqual([
      [file('staging/default/app.yaml'), file('staging/default/logging.yaml')],
      [file('prod/default/app.yaml'), checkout.read('common/default/logging.yaml')],
      [file('prod/region-2/app.yaml'), checkout.read('common/default/logging.yaml')],
    ]);

    const override = checkout.edit('services/checkout/prod/region-2/app.yaml', '4000', '6000');
    await checkout.commit('wait longer in region-2');
    expect(outcomesOf(await site.apply(rights.staged, '-o json'), 0)).toEqual({
      'prod/checkout/': 'promoted',
    });
    expect(prod.map((one) => one.runs('app.yaml'))).toEqual([file('prod/default/app.yaml'), override]);
    const versions = await site.versions();
    expect(Object.keys(versions)).toContain('prod/checkout/region-2/app.yaml');
    expect(outcomesOf(await site.apply(rights.schemas, '-o json'), 0)).toEqual({});
    expect(await site.versions()).toEqual(versions);
  });

  test('a schema and its file change in one commit, and an undo restores both', async ({ site }) => {
    const { checkout } = site;
    const key = 'prod/search/default/app.yaml';
    const instances = [await site.instance('staging/search/'), await site.instance('prod/search/')];
    const versions = await site.versions();
    checkout.edit(search.schema, '"maximum": 100', '"maximum": 10');
    await checkout.commit('tighten the schema, and forget the file');
    expect(expectExit(await site.plan('-o markdown'), 2)).toContain('/pageSize');
    expect(expectExit(await site.apply(rights.schemas), 2)).toContain('/pageSize');
    await checkout.git('revert', 'HEAD');

    const { before, after } = renameField(site);
    await checkout.commit('rename pageSize');
    expect(await accepts(site, key, after)).toBe(false);
    expect(expectExit(await site.plan('-o markdown'), 0)).toContain('+resultsMax: 20');
    expect(expectExit(await site.apply(rights.staged), 1)).toContain('"schema"');
    expect(await site.versions()).toEqual(versions);
    expect(outcomesOf(await site.apply(rights.schemas, '-o json'), 0)).toEqual({
      'staging/search/': 'promoted',
      'prod/search/': 'promoted',
    });
    for (const instance of instances) expect(instance.ran('app.yaml')).toEqual([before, after]);
    await untilEnforced(site, key, { valid: after, invalid: before });
    await expect(site.db.set(key, before)).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
    expectExit(await site.plan('--check'), 0);

    expect(expectExit(await site.run('rollout undo prod/search/', site.token(rights.staged)), 1)).toContain('"schema"');
    expect(await site.value(key)).toBe(after);
    expectExit(await site.run('rollout undo prod/search/', site.token(rights.schemas)), 0);
    expect(await site.value(key)).toBe(before);
    await untilEnforced(site, key, { valid: before, invalid: after });
    await untilRunning(instances.slice(1), 'app.yaml', before);
    // The next run of the pipeline must not repeat the change that was undone.
    expect(outcomesOf(await site.apply(rights.schemas, '-o json'), 2)).toEqual({ 'prod/search/': 'skipped drift' });
    expect(await accepts(site, key, before)).toBe(true);
  });

  test('a bad change to a shared file fails in staging and never reaches production, and reverting the commit starts no rollout', async ({
    site,
  }) => {
    const { checkout } = site;
    const services = ['checkout', 'mailer', 'search'];
    const start = (environment: string): Promise<Instance[]> =>
      Promise.all(services.map((service) => site.instance(`${environment}/${service}/`)));
    const [staging, prod] = await Promise.all([start('staging'), start('prod')]);
    const good = checkout.read('common/default/http.yaml');
    const bad = checkout.edit('common/default/http.yaml', 'connectTimeoutMs: 500', 'connectTimeoutMs: 1');
    await checkout.commit('connect faster');
    expectExit(await site.plan('-o markdown'), 0);

    // The failure ends the bake, so its length costs nothing.
    const applied = await site.runOn(checkout, 'apply --bake 1m -o json', site.token(rights.staged));
    expect(outcomesOf(applied, 2)).toEqual({
      ...Object.fromEntries(services.map((service) => [`staging/${service}/`, 'failed instance-failed'])),
      ...Object.fromEntries(
        [...services, 'orders'].map((service) => [`prod/${service}/`, 'not-started earlier-failed']),
      ),
      'staging/orders/': 'not-started earlier-failed',
    });
    for (const instance of staging) expect(instance.ran('http.yaml')).toEqual([good, bad, good]);
    for (const instance of prod) expect(instance.ran('http.yaml')).toEqual([good]);
    expectExit(await site.plan('--check'), 2);

    await checkout.git('revert', 'HEAD');
    expect(outcomesOf(await site.apply(rights.staged, '-o json'), 0)).toEqual({});
    expectExit(await site.plan('--check'), 0);
  });

  test('an aborted rollout that changes a file and its schema leaves the old schema in force', async ({ site }) => {
    const { checkout } = site;
    const key = 'prod/search/default/app.yaml';
    const prod = [await site.instance('prod/search/'), await site.instance('prod/search/')];
    const { before, after } = renameField(site);
    const bad = after.replace('timeoutMs: 800', 'timeoutMs: 1');
    checkout.write('services/search/prod/default/app.yaml', bad);
    await checkout.commit('rename pageSize, and fail fast in production');

    const applied = await site.runOn(checkout, 'apply --bake 1m -o json', site.token(rights.schemas));
    expect(outcomesOf(applied, 2)).toEqual({
      'staging/search/': 'applied no-instances',
      'prod/search/': 'failed instance-failed',
      'prod/orders/': 'not-started earlier-failed',
    });
    const histories = prod.map((one) => one.ran('app.yaml')).toSorted((a, b) => a.length - b.length);
    expect(histories).toEqual([[before], [before, bad, before]]);
    expect([await site.value(key), await accepts(site, key, before)]).toEqual([before, true]);
    await expect(site.db.set(key, after)).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
    expect(await accepts(site, 'staging/search/default/app.yaml', after)).toBe(true);
  });

  test('a direct write fails plan --check until it is committed to git, and makes apply skip only the affected service', async ({
    site,
  }) => {
    const { checkout, db } = site;
    const canary = await site.instance('prod/search/', 'region-3');
    const override = 'pageSize: 5\ntimeoutMs: 3000\n';
    await db.set('prod/search/region-3/app.yaml', override);
    await untilRunning([canary], 'app.yaml', override);
    expect(expectExit(await site.plan('--check'), 2)).toContain('prod/search/region-3/app.yaml');
    checkout.write('services/search/prod/region-3/app.yaml', override);
    await checkout.commit('adopt the override');
    expect(outcomesOf(await site.apply(rights.staged, '-o json'), 0)).toEqual({});
    expectExit(await site.plan('--check'), 0);

    const key = 'staging/search/default/app.yaml';
    await db.set(key, override, { message: 'incident 4711' });
    expect(expectExit(await site.plan('--check'), 2)).toContain('incident 4711');
    const retries = checkout.edit('common/default/http.yaml', 'retries: 2', 'retries: 3');
    await checkout.commit('retry more often');
    expect(outcomesOf(await site.apply(rights.staged, '-o json'), 2)).toEqual({
      'staging/checkout/': 'applied no-instances',
      'staging/mailer/': 'applied no-instances',
      'staging/search/': 'skipped drift',
      'prod/checkout/': 'applied no-instances',
      'prod/mailer/': 'applied no-instances',
      'prod/search/': 'skipped earlier-skipped',
    });
    expect([await site.value(key), await site.value('prod/mailer/default/http.yaml')]).toEqual([override, retries]);
    expect(canary.ran('http.yaml')).not.toContain(retries);

    expect(expectExit(await site.apply(rights.staged, '--drift overwrite'), 2)).toContain('--only');
    expectExit(await site.apply(rights.staged, '--drift overwrite --only */search/'), 0);
    expect([await site.value(key), canary.runs('http.yaml')]).toEqual([checkout.read(search.app), retries]);
    expectExit(await site.plan('--check'), 0);
  });

  test('a service that is deleted from git keeps its keys and fails plan --check, until apply --remove deletes the keys', async ({
    site,
  }) => {
    const { checkout } = site;
    const remove = (prefix: string, actions: string): Promise<CommandResult> =>
      site.runOn(checkout, `apply --remove ${prefix}`, site.token(actions));
    const keysOfMailer = async (): Promise<string[]> =>
      Object.keys(await site.versions()).filter((key) => key.includes('/mailer/'));
    const keys = await keysOfMailer();
    expect(keys).toContain('prod/mailer/default/app.yaml');
    expect((await remove('prod/mailer/', rights.schemas)).code).not.toBe(0);

    await checkout.git('rm', '-r', 'services/mailer');
    await checkout.commit('retire the mailer');
    expectExit(await site.apply(rights.staged), 0);
    expect(expectExit(await site.plan('--check'), 2)).toContain('--remove');
    expect(expectExit(await remove('prod/mailer/', rights.staged), 1)).toContain('"schema"');
    expect(await keysOfMailer()).toEqual(keys);

    for (const prefix of ['staging/mailer/', 'prod/mailer/']) expectExit(await remove(prefix, rights.schemas), 0);
    expect(await keysOfMailer()).toEqual([]);
    await until('the schemas to end', () => accepts(site, 'prod/mailer/default/app.yaml', 'anything: 1'));
    expectExit(await site.plan('--check'), 0);
  });
});
