import { once } from 'node:events';
import { connect, type Client } from '@skerry/client';
import { apply, plan, promoteRollout, runRollout, startRollout, type Gate } from '@skerry/delivery';
import { encodeIndexes, parseRecordKey, recordsUnder, rolloutKeys } from '@skerry/delivery-records';
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { DevProcess } from '../../support/harness/dev.ts';
import { chromiumPath, launch } from '../../support/chromium.ts';
import { freeBasePort } from '../../support/ports.ts';
import { inspect, openPage, takeScreenshot, watchFor } from './browser.ts';
import { failureReason, forceRollout, planOf, settings, settingsOf, startFleet } from './fleet.ts';
import { setSchema } from './keys.ts';
import { commitOf, createToken, forEachPrefix, putApplied, putEnded, putReports, stopInstances } from './records.ts';

const accessToken = 'a-token-that-is-long-enough-for-everybody';
const patiently = { timeout: 20_000 };
const markup = '<img src=x onerror="window.injected=1">';

let dev: DevProcess;
let browser: Browser;
let page: Page;
let problems: string[];
let db: Client;
let far: Client;

const button = (name: string): Locator => page.getByRole('button', { name, exact: true });
const news = (): Promise<string[]> => page.locator('.news p:not(.unseen)').allTextContents();
const changedLines = async (diff: Locator): Promise<string[]> => {
  await diff.waitFor();
  return diff.locator('del, ins').allTextContents();
};

async function open(view: string, rest = ''): Promise<void> {
  await page.goto(`${dev.nodes()[0]?.admin}/#/${view}/${encodeURIComponent(rest)}`);
}

async function signIn(token: string): Promise<void> {
  await page.evaluate((text) => sessionStorage.setItem('skerry-access-token', text), token);
  await page.reload();
}

async function signInWith(name: string, rules: Readonly<Record<string, readonly string[]>>): Promise<void> {
  onTestFinished(() => signIn(accessToken));
  await signIn(await createToken({ clientUrl: dev.nodes()[0]?.client ?? '', accessToken }, name, rules));
}

/** Stores reports until the test ends. */
async function report(...[client, prefix, reports]: Parameters<typeof putReports>): Promise<void> {
  onTestFinished(() => stopInstances(db, rolloutKeys(prefix).report('')));
  await putReports(client, prefix, reports);
  await client.replicated({ regions: 'all' });
}

async function chaos(path: string, body: object): Promise<void> {
  const headers = { 'content-type': 'application/json', authorization: `Bearer ${accessToken}` };
  const init = { method: 'POST', headers, body: JSON.stringify(body) };
  const response = await fetch(`${dev.nodes()[0]?.admin}/chaos/${path}`, init);
  expect(response.status, await response.text()).toBe(200);
}

// The console runs only in a browser.
describe.skipIf(chromiumPath === null)(
  'rollouts in the console (skipped without chromium)',
  { timeout: 120_000 },
  () => {
    beforeAll(async () => {
      dev = new DevProcess(await freeBasePort(), ['--regions', '2', '--nodes', '1'], {
        SKERRY_BOOTSTRAP_TOKEN: accessToken,
      });
      [browser] = await Promise.all([launch(), dev.ready()]);
      const [first, second] = dev.nodes();
      db = await connect({ endpoints: [first?.client ?? ''], accessToken, failover: false });
      far = await connect({ endpoints: [second?.client ?? ''], accessToken, failover: false });
      ({ page, problems } = await openPage(browser, `${first?.admin}/`));
      await signIn(accessToken);
    });

    // The prefix of an earlier test would otherwise show in the banner as missing its instances.
    beforeEach(async () => {
      for await (const { key } of db.entries(recordsUnder('report', ''), { keysOnly: true })) {
        const keys = rolloutKeys(parseRecordKey(key)?.prefix ?? '');
        if (key === keys.seen || key.startsWith(keys.stopped(''))) await db.delete(key);
      }
    });

    afterEach(async () => {
      expect([problems, await page.evaluate('window.injected')]).toEqual([[], undefined]);
    });

    afterAll(async () => {
      await Promise.all([db?.close(), far?.close(), browser?.close()]);
      await dev?.stop();
    });

    test('the banner names the prefixes of unhealthy instances, as far as the token may read them', async () => {
      const sick = { state: 'unhealthy', reason: 'timeoutMs must be positive' } as const;
      await report(db, 'prod/cart/', [sick, {}, {}]);
      await report(far, 'prod/shop/', [sick, sick, {}]);
      await expect.poll(news, patiently).toEqual(['3 unhealthy instances under prod/shop/ (2), prod/cart/ (1)']);
      expect(await page.title()).toMatch(/^\(1\) Map/);
      await inspect(page, 'unhealthy');
      await signInWith('cart', { 'prod/cart/': ['read'] });
      await expect.poll(news, patiently).toEqual(['1 unhealthy instance under prod/cart/']);
      await putReports(db, 'prod/cart/', [{}]);
      await page.getByRole('heading', { name: 'Nodes are healthy', exact: true }).waitFor();
      await page.getByText('Instances under prefixes that you may not read are unknown').waitFor();
      await signInWith('operator', { '': ['operate'] });
      await page.getByText('The health of instances and rollouts is unknown: your token may not read').waitFor();
      expect(await page.getByText('Cluster is healthy').count()).toBe(0);
    });

    test('the overview of 200 prefixes puts problems first, follows an apply, and keeps its filter', async () => {
      const teams = 'ads auth billing cart catalog mail orders payments search shop'.split(' ');
      const parts = 'admin api cache cron edge export gateway sync web worker'.split(' ');
      const services = teams.flatMap((team) => parts.map((part) => `${team}-${part}/`));
      const prefixes = ['prod/', 'staging/'].flatMap((stage) => services.map((service) => stage + service));
      const ten = Array.from({ length: 10 }, () => ({ hasCheck: true }));
      const [first, second] = [commitOf('5e1f0c7a', 'Add the export jobs'), commitOf('b82d49e3', 'Raise the timeouts')];
      onTestFinished(async () => {
        await stopInstances(db, recordsUnder('report', ''));
        for (const kind of ['apply', 'report', 'rollout'] as const) {
          const keys: string[] = [];
          for await (const { key } of db.entries(recordsUnder(kind, ''), { keysOnly: true })) keys.push(key);
          while (keys.length > 0) await db.txn({ then: keys.splice(0, 250).map((key) => ({ delete: key })) });
        }
        await page.getByRole('heading', { name: 'No prefix that you may read' }).waitFor();
      });
      await open('rollouts');
      await forEachPrefix(prefixes, (prefix) =>
        Promise.all([putApplied(db, prefix, first), putReports(db, prefix, ten)]),
      );
      const totals = (): Promise<string[]> => page.getByLabel('Totals').locator('strong').allTextContents();
      // A query by role computes the accessible name of all 200 rows at each attempt, so these queries use CSS.
      const names = (): Promise<string[]> => page.locator('.overview tbody th').allTextContents();
      const row = (hasText: string): Locator => page.locator('.overview tbody tr', { hasText });
      await page.getByText('2,000 instances').waitFor();
      await expect.poll(totals, patiently).toEqual(['200', '0', '0', '0']);

      const [aborted, running, late] = ['prod/search-api/', 'prod/shop-web/', 'prod/orders-sync/'];
      const applied = prefixes.filter((prefix) => ![aborted, running, late].includes(prefix));
      await forEachPrefix(applied, (prefix) => putApplied(db, prefix, second));
      await forEachPrefix(applied.slice(0, 6), (prefix) => putEnded(db, prefix, { id: 'a1' }));
      await putEnded(db, aborted, { id: 'a1', abortReason: 'web-3: health check returned 502' });
      const sick = { state: 'unhealthy', reason: 'timeoutMs must be positive' } as const;
      await putReports(db, 'staging/mail-worker/', [sick, sick]);
      const id = await startRollout(db, await planOf(db, running, { app: settingsOf('green') }), {
        settings: { ...settings, stages: [{ count: 1 }, { percent: 100 }] },
        message: 'b82d49e Raise the timeouts',
      });
      const job = new AbortController();
      const controller = runRollout(db, running, { signal: job.signal }).catch(() => {});
      onTestFinished(async () => void (job.abort(), await controller));
      await row(running).getByText('running in stage 1 of 2').waitFor();
      await putReports(db, running, [{ hasCheck: true, rollout: id, state: 'baking' }]);
      await row('1 baking, 9 healthy').waitFor();
      await row('health check returned 502').waitFor({ timeout: 30_000 });
      await expect.poll(totals, patiently).toEqual(['200', '2', '1', '3']);
      expect((await names()).slice(0, 5)).toEqual(['staging/mail-worker/', aborted, running, late, 'prod/ads-admin/']);
      await page.getByText('Most common commit, on 197 prefixes: b82d49e Raise the timeouts').waitFor();
      await takeScreenshot(page, 'rollouts', 860);

      await putApplied(db, late, { ...commitOf('c', `\u202e${markup.repeat(9)}`), modified: true }, markup);
      await putApplied(db, `prod/${markup}/`, second);
      await row('modified').getByText('U+202E').waitFor();
      await page.locator('.overview th a', { hasText: markup }).waitFor();
      await inspect(page, 'overview');
      await page.getByRole('button', { name: 'With problems' }).press('Enter');
      for (const key of ['Tab', 'Tab', 'Tab']) await page.keyboard.press(key);
      await page.keyboard.type('prod/ s');
      await expect.poll(names, patiently).toEqual([aborted]);
      await page.reload();
      await expect.poll(names, patiently).toEqual([aborted]);
      await page.getByRole('link', { name: aborted }).click();
      await page.getByText('It is on commit 5e1f0c7, Add the export jobs.').waitFor();
      await page.goBack();
      expect(await page.getByLabel('Filter').inputValue()).toBe('prod/ s');

      await open('keys', `${aborted}file-0.yaml`);
      await db.set(`${aborted}file-0.yaml`, 'a: 1');
      await page.reload();
      await page.getByRole('button', { name: /^Edit/ }).click();
      await page.getByText(/managed by skerry apply.*It is on commit 5e1f0c7/).waitFor();
      await open('rollouts');
      await signInWith('mail', { 'staging/mail-': ['read'] });
      await expect.poll(totals, patiently).toEqual(['10', '1', '0', '0']);
      await page.getByText('Prefixes you may read').waitFor();
    });

    test('a rollout whose controller was cancelled is shown as "unattended", with the commands to resume or abort it', async () => {
      const prefix = "bob's shop/";
      await startFleet([db], prefix);
      const stages = [{ count: 1 }, { percent: 100 }];
      await startRollout(db, await planOf(db, prefix, { app: settingsOf('green') }), {
        settings: { ...settings, stages, hasGate: true },
        message: 'Move to the green upstream',
      });
      await open('rollouts', prefix);
      const job = new AbortController();
      const gate: Gate = ({ signal }) => once(signal, 'abort').then(() => 'cancelled');
      const running = runRollout(db, prefix, { signal: job.signal, gate }).catch(() => {});
      await page.getByText('running: 1 of 1 healthy').waitFor();
      expect(await news()).toEqual([]);
      job.abort();
      await running;
      const card = page.getByRole('region', { name: 'Latest rollout' });
      await card.getByText('unattended in stage 1 of 2').waitFor({ timeout: 30_000 });
      expect(await card.textContent()).not.toContain('running');
      expect(await card.locator('.command').allTextContents()).toEqual([
        "skerry rollout resume 'bob'\\''s shop/' --gate COMMAND",
        "skerry rollout abort 'bob'\\''s shop/'",
      ]);
      await expect.poll(news, patiently).toEqual([`1 unattended rollout under ${prefix}`]);
      await inspect(page, 'unattended');
      await open('rollouts');
      await page.getByRole('row', { name: /bob's shop.*unattended in stage 1/ }).waitFor();
      await page.locator('.news').getByRole('link').click();
      for (const name of ['Abort…', 'Abort']) await button(name).click();
      await card.getByText(/^Back on the stored values after the abort: web-\d$/).waitFor();
      await expect.poll(news, patiently).toEqual([]);
      await page.reload();
      await card.getByText(/^Aborted by bootstrap at .*: an operator aborted/).waitFor();
      expect(await changedLines(page.getByLabel(`Diff of ${prefix}app`))).toEqual([
        'upstream: blue',
        'upstream: green',
      ]);
    });

    test('after an abort, only instances that confirmed the rollback are shown as back on the stored values', async () => {
      const prefix = 'wedge/';
      const keys = rolloutKeys(prefix);
      await apply(db, await planOf(db, prefix, { app: settingsOf('blue') }), {});
      await report(db, prefix, [{ hasCheck: true }, { hasCheck: false }, {}, { hasCheck: true }]);
      const id = await startRollout(db, await planOf(db, prefix, { app: settingsOf('red') }), {
        settings,
        message: markup,
      });
      const job = new AbortController();
      const running = runRollout(db, prefix, { signal: job.signal }).catch(() => {});
      await open('rollouts', prefix);
      await page.getByText('running: 0 of 4 healthy').waitFor();
      await page.getByText('Without a health check: web-1', { exact: true }).waitFor();
      const notice = { name: 'web-3', process: 'p3', region: 'region-1', rollout: id };
      await db.txn({
        then: [{ set: keys.stopped('p3'), value: JSON.stringify(notice) }, { delete: keys.report('p3') }],
      });
      await page.getByText('0 of 3 healthy, 1 stopped').waitFor();
      job.abort();
      await running;
      const failure = { name: 'web-1', process: 'p1', region: 'region-1', reason: markup, afterMs: 2_000 };
      await db.set(keys.failure(id, 'web-1'), JSON.stringify(failure));
      await db.delete(keys.report('p2'));
      await putReports(db, prefix, [
        { hasCheck: true, declines: id },
        { hasCheck: false, declines: id, state: 'unhealthy', reason: 'the reload failed' },
      ]);
      await page.getByText('failed in stage 1 of 1, still open').waitFor();
      await expect
        .poll(news, patiently)
        .toEqual(['1 unhealthy instance under wedge/', '1 failed rollout that is still open under wedge/']);
      await inspect(page, 'failed-open');
      for (const name of ['Abort…', 'Abort']) await button(name).click();
      await expect
        .poll(() => page.getByLabel('Outcome').locator('p').allTextContents(), patiently)
        .toEqual([
          'Back on the stored values after the abort: web-0',
          'Stuck after the abort: web-1 (the reload failed)',
          'Not known to be back: web-2',
          'Stopped cleanly during the rollout: web-3',
        ]);
      await inspect(page, 'aborted');
      // Without a stop notice, web-2 would stay in the banner as vanished.
      await db.set(keys.stopped('p2'), '{}');
    });

    test('the promote dialog lists untested keys and instances, and the promotion waits for the instances to confirm their health', async () => {
      const prefix = 'gaps/';
      await apply(db, await planOf(db, prefix, { app: 'old', jobs: 'old' }), {});
      const reading = (key: string): object => ({ reads: [{ key, prefix: false }] });
      const web = { ...reading('gaps/app'), hasCheck: true };
      await report(db, prefix, [web, { ...reading('gaps/jobs'), name: 'worker', state: 'unhealthy', hasCheck: true }]);
      await report(db, 'gaps/edge/', [{ ...reading('gaps/app'), name: 'edge-1' }]);
      const id = await startRollout(db, await planOf(db, prefix, { app: 'new', jobs: 'new' }), { settings });
      const keys = rolloutKeys(prefix);
      const calls = async (): Promise<string[]> =>
        (await db.list(keys.rollCall(id, ''))).entries.map(
          ({ value }) => (JSON.parse(value ?? '') as { nonce: string }).nonce,
        );
      /** Responds to the next roll call. */
      const confirm = async (known: readonly string[]): Promise<void> => {
        await expect.poll(async () => (await calls()).some((nonce) => !known.includes(nonce)), patiently).toBe(true);
        await putReports(db, prefix, [{ ...web, rollout: id, runs: encodeIndexes([0]), confirms: await calls() }]);
      };
      const running = runRollout(db, prefix);
      await open('rollouts', prefix);
      await page.getByText('running: 0 of 1 healthy').waitFor();
      await putReports(db, prefix, [{ ...web, rollout: id, runs: encodeIndexes([0]) }]);
      await confirm([]);
      await running;
      await page.getByText('waits for an operator').waitFor();
      await button('Promote…').click();
      await expect
        .poll(() => page.locator('form').getByLabel('Untested').locator('p').allTextContents(), patiently)
        .toEqual([
          'Untested keys: gaps/jobs',
          'Instances that would run them: worker (region-1, unhealthy)',
          'Instances under other prefixes, which no stage can select: edge-1 (region-1, under gaps/edge/)',
        ]);
      await inspect(page, 'gaps');
      const known = await calls();
      await button('Promote untested').click();
      await page.getByText('Waiting for the instances to confirm their health…').waitFor();
      expect((await db.get('gaps/app')).value).toBe('old');
      await confirm(known);
      await page.getByText('Promoted without a test: gaps/jobs').waitFor();
      await page.getByText('Reason: all stages passed.').waitFor();
      await page.getByText('1 still on the candidate of an ended rollout').waitFor();
      await inspect(page, 'promoted-untested');
    });

    test('the promote button refers to the CLI instead of starting to test an instance that replaces a stopped canary', async () => {
      const fleet = await startFleet([db], 'swap/');
      await fleet.start(settingsOf('green'), { message: 'Move to the green upstream', stages: [{ count: 1 }] });
      await runRollout(db, 'swap/');
      await fleet.stopCanaries();
      await open('rollouts', 'swap/');
      await page.getByText('1 selected instance stopped cleanly.').waitFor();
      for (const name of ['Promote…', 'Promote']) await button(name).click();
      await page.getByText(/must bake first; to bake and promote, run skerry rollout promote swap\/$/).waitFor();
      expect(fleet.running()).toEqual([settingsOf('blue')]);
    });

    test('a failed rollout shows its stages, and its reason as text', async () => {
      const fleet = await startFleet([db], 'web/');
      await open('rollouts', 'web/');
      const stages = [{ count: 1 }, { percent: 50 }, { percent: 100 }];
      const steps = page.getByRole('list', { name: 'Stages' }).locator('.hint');
      const diff = page.getByLabel('Diff of web/app').locator('del, ins');
      await fleet.start(settingsOf('broken'), { message: 'Try the new upstream', stages });
      await diff.getByText('broken').waitFor();
      const { failure } = await runRollout(db, 'web/');
      await page.getByRole('status').getByText('aborted in stage 1 of 3').waitFor();
      const alert = (await page.getByRole('alert').textContent()) ?? '';
      expect(alert.split(/ failed after .*?: /)).toEqual([`${failure?.name} (${failure?.region})`, failureReason]);
      expect(await steps.allTextContents()).toEqual(['failed', 'not reached', 'not reached', 'not reached']);
      expect([await diff.count(), await page.getByRole('button', { name: 'Abort…' }).count()]).toEqual([2, 0]);
      await inspect(page, 'failed rollout');
    });

    test('an undo shows its diff, warns of a later apply, and reverts the rollout that was shown', async () => {
      const prefix = 'shop/';
      await report(db, prefix, [{ hasCheck: true }]);
      await apply(db, await planOf(db, prefix, { app: settingsOf('blue'), limits: 'cart: 20' }), {});
      const id = await forceRollout(
        db,
        await planOf(db, prefix, { app: settingsOf('green'), limits: 'cart: 20' }),
        'Move to the green upstream',
      );
      await apply(db, await planOf(db, prefix, { app: settingsOf('green'), limits: 'cart: 30' }), {});
      await open('rollouts', prefix);
      await page.getByText(`skerry rollout undo shop/ ${id}`, { exact: true }).waitFor();
      await button('Undo…').click();
      await page.getByText('A later apply has changed shop/').waitFor();
      const effect = page.getByLabel('Effect of the undo on shop/app');
      expect(await changedLines(effect)).toEqual(['upstream: green', 'upstream: blue']);
      await inspect(page, 'undo');
      await takeScreenshot(page, 'undo');

      await forceRollout(
        db,
        await planOf(db, prefix, { app: settingsOf('green'), limits: 'cart: 50' }),
        'Allow larger carts',
      );
      await page.getByRole('heading', { name: 'Allow larger carts' }).waitFor();
      expect(await button('Undo').count()).toBe(0);
      await page.getByRole('row', { name: 'green upstream promoted' }).waitFor();
      await button('Show').click();
      const earlier = page.getByRole('region', { name: 'Earlier rollout', exact: true });
      expect(await changedLines(earlier.getByLabel('Diff of shop/app'))).toEqual(['upstream: blue', 'upstream: green']);
      await earlier.getByRole('button', { name: 'Undo…' }).click();
      await page.getByLabel('Message').fill(markup);
      await inspect(page, 'undo-earlier');
      await page.getByLabel('Message').press('Enter');
      await earlier.getByText('The undo restored 1 key.').waitFor();
      await page.getByRole('row', { name: 'green upstream undone' }).waitFor();
      const values = [(await db.get('shop/app')).value, (await db.get('shop/limits')).value];
      expect(values).toEqual([settingsOf('blue'), 'cart: 50']);
      await open('keys', 'shop/app');
      await page.getByText(markup).waitFor();
    });

    test('an undo needs a right, hides secrets, and says when a key has changed or a value was purged', async () => {
      const prefix = 'vault/';
      const schema = { keys: ['vault/**'], format: 'text' as const, secret: true, token: accessToken };
      await setSchema(dev.nodes()[0]?.client ?? '', 'vault', schema);
      await report(db, prefix, [{ hasCheck: true }]);
      await apply(db, await planOf(db, prefix, { 'db key': 'hunter1' }), {});
      await forceRollout(db, await planOf(db, prefix, { 'db key': 'hunter2' }), 'Rotate the password');
      await open('rollouts', prefix);
      await signInWith('viewer', { [prefix]: ['read'] });
      await page.locator('header').getByText('viewer').waitFor();
      await page.getByText('stored for all readers').waitFor();
      expect(await button('Undo…').count()).toBe(0);

      await signIn(accessToken);
      const wasShown = await watchFor(page, 'hunter');
      await button('Undo…').click();
      const reveal = page.locator('form').getByRole('button', { name: 'Show secret value' });
      await reveal.waitFor();
      expect(await wasShown()).toBe(false);
      await reveal.click();
      expect(await changedLines(page.getByLabel('Effect of the undo'))).toEqual(['hunter2', 'hunter1']);
      await db.set('vault/db key', 'hunter3');
      await button('Undo').click();
      await page.getByText(/^The rollout was not undone: vault\/db key has changed since the promotion/).waitFor();
      expect(await page.getByRole('alert').locator('.command').textContent()).toBe("skerry kv history 'vault/db key'");
      expect((await db.get('vault/db key')).value).toBe('hunter3');
      await inspect(page, 'undo-refused');

      await db.set('vault/db key', 'hunter2');
      await db.purge('vault/db key');
      await button('Undo…').click();
      await page.getByText(/^The rollout cannot be undone: .*was purged/).waitFor();
    });

    test('a rollout that changes schemas says so, and its undo needs the action "schema"', async () => {
      const prefix = 'typed/';
      const schema = JSON.stringify({ properties: { retries: { maximum: 5 } } });
      const schemas = [{ pattern: '**app.yaml', format: null, schema, secret: false }];
      await report(db, prefix, [{ hasCheck: true }]);
      await apply(db, await planOf(db, prefix, { 'app.yaml': 'retries: 9' }), {});
      const files = new Map([['app.yaml', Buffer.from('retries: 3')]]);
      await startRollout(db, await plan(db, files, { prefix, schemas }), { settings });
      await open('rollouts', prefix);
      await page.getByText('This rollout also changes the schemas of the prefix.').waitFor();
      await inspect(page, 'schemas-open');
      await promoteRollout(db, prefix, { force: true });

      await signInWith('writer', { [prefix]: ['read', 'write', 'watch'] });
      await open('schemas');
      await page.getByRole('row', { name: 'typed/**app.yaml a manifest' }).getByRole('link').click();
      await page.getByText('"maximum"').waitFor();
      await page.getByText('0 violations in 1 checked value.').waitFor();
      await open('keys', 'typed/app.yaml');
      await button('Edit').click();
      await page.locator('textarea').fill('retries: 9');
      await page.getByText(/retries .*5.* \(schema "typed\/\*\*app.yaml"\)/).waitFor();
      await button('Cancel').click();

      await open('rollouts', prefix);
      await button('Undo…').click();
      await page.getByText('The undo also restores the earlier schemas').waitFor();
      await inspect(page, 'schemas-undo');
      await button('Undo').click();
      await page.getByText('not undone, because your token needs "schema" on the whole prefix').waitFor();
      await signIn(accessToken);
      for (const name of ['Undo…', 'Undo']) await button(name).click();
      await page.getByText('The undo restored 1 key.').waitFor();
    });

    test('the instances of an unreachable region are unknown, and an undo warns of that region', async () => {
      const prefix = 'edge/';
      const away = { region: 'region-2', hasCheck: true };
      await report(far, prefix, [away, away, { hasCheck: true }]);
      await apply(db, await planOf(db, prefix, { app: settingsOf('blue') }), {});
      await forceRollout(db, await planOf(db, prefix, { app: settingsOf('green') }), 'Move to the green upstream');
      await chaos('cut', { regions: ['region-2'] });
      onTestFinished(() => chaos('heal', {}));
      await putReports(db, prefix, [{ ...away, process: 'p9', via: 'region-1', earlier: ['p0'] }]);
      await open('rollouts', prefix);
      const region = page.getByRole('group', { name: 'region-2' });
      await region.getByText('1 unknown').waitFor({ timeout: 30_000 });
      await region.getByText('1 healthy on stored values, via region-1').waitFor();
      await expect.poll(news, patiently).toContain('1 instance of unknown health under edge/');
      await button('Undo…').click();
      await page.getByText(/^Unreachable regions.*: region-2$/).waitFor();
      await inspect(page, 'unreachable');
    });

    test('the health of instances is unknown once no node responds', async () => {
      await open('map');
      await page.getByRole('heading', { name: 'Cluster is healthy' }).waitFor({ timeout: 60_000 });
      await dev.stop();
      await page.getByText('The health of instances and rollouts is unknown:').waitFor();
      await inspect(page, 'unknown');
    });
  },
);
