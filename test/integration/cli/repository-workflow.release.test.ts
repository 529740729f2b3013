import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { rolloutStatus } from '@skerry/delivery';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { outputOf } from '../../support/harness/program.ts';
import { hasCommand } from '../storage/processes.ts';
import { claimsOf, MockGitHub } from './repository-github.ts';
import { rights, Site } from './repository-site.ts';

let site: Site;
let github: MockGitHub;

beforeAll(async () => {
  site = await Site.start();
  github = await MockGitHub.start(site);
});

afterEach(async () => {
  github.claims = claimsOf.push;
  await site.reset();
});

afterAll(async () => {
  await github.stop();
  await site.stop();
});

// The workflow's steps are Bash programs that call curl and jq.
describe.skipIf(!['curl', 'jq'].every((name) => hasCommand(name)))(
  'the steps of the GitHub workflow (skipped without curl and jq)',
  () => {
    test('keep one pull request comment up to date with the plan, even when the plan fails', async () => {
      github.claims = claimsOf.pullRequest;
      for (let i = 0; i < 100; i++) github.addComment('bob', '<!-- skerry plan -->');
      github.addComment('github-actions[bot]', 'Another workflow');
      const others = structuredClone(github.comments);
      const job = async (): Promise<readonly [number | string, ...string[]]> => {
        const { code } = await github.step('plan', 0).ended;
        await outputOf(github.step('plan', 1, { PLAN_OUTCOME: code === 0 ? 'success' : 'failure' }));
        expect(github.comments.slice(0, others.length)).toEqual(others);
        return [code, ...github.comments.slice(others.length).map(({ body }) => body)];
      };
      expect(await job()).toEqual([0, expect.stringContaining('+pageSize: 20')]);

      // The longest plan must leave room for the lines that the script adds.
      for (let i = 0; i < 200; i++) site.checkout.write(`common/default/${i}.txt`, `line of file ${i}\n`.repeat(50));
      site.checkout.edit('services/search/base/default/app.yaml', '20', 'many');
      expect(await job()).toEqual([2, expect.stringMatching(/The plan failed.*\/pageSize/s)]);
      expect(await github.step('plan-offline', 0, { SKERRY_ENDPOINTS: '' }).ended).toMatchObject({ code: 2 });
      expect(readFileSync(join(site.root, 'summary.md'), 'utf8')).toContain('/pageSize');

      github.refusals = 1;
      // This is the exit code of curl for an HTTP error.
      expect(await job()).toEqual([22, expect.stringMatching(/The plan failed.*runs\/42\)\.\n\n$/)]);
    });

    test('keep several rollouts running after the first JWT has expired, even if one token refresh fails', async () => {
      const { checkout } = site;
      expect(await site.apply(rights.schemas)).toMatchObject({ code: 0 });
      const prefixes = ['checkout', 'mailer', 'search'].flatMap((name) => [`staging/${name}/`, `prod/${name}/`]);
      const instances = await Promise.all(prefixes.map((prefix) => site.instance(prefix)));
      checkout.edit('skerry.yaml', 'bake: 30s', 'bake: 50ms');
      checkout.edit('skerry.yaml', 'bake: 2m', 'bake: 50ms');
      const http = checkout.edit('common/default/http.yaml', 'retries: 2', 'retries: 3');
      await checkout.commit('retry more often');

      let release = (): void => {};
      const released = new Promise<void>((resolve) => (release = resolve));
      for (const instance of instances) instance.checksWaitFor = released;
      const { tokenLifetimeMs } = github;
      onTestFinished(() => {
        release();
        github.tokenLifetimeMs = tokenLifetimeMs;
      });
      github.tokenLifetimeMs = 10_000;
      github.expiriesMs.length = 0;
      const tokenDirectories = (): string[] => readdirSync(site.root).filter((name) => name.startsWith('skerry-token'));
      const ofEarlierJobs = tokenDirectories();
      const job = github.step('apply', 0, { TOKEN_REFRESH_SECONDS: '1' });
      await job.until('the second token', () => github.expiriesMs.length >= 2);
      github.refusals = 1;
      await job.until('the expiry of the first token', () => Date.now() > (github.expiriesMs[0] ?? Infinity));
      release();
      await outputOf(job);
      expect(job.stderr).toContain('Could not refresh the token');
      for (const prefix of prefixes) {
        const { summaries } = await rolloutStatus(site.db, prefix);
        expect(summaries).toMatchObject([{ state: 'promoted', author: 'github:alice' }]);
        expect(summaries[0]?.promotion?.timeMs).toBeGreaterThan(github.expiriesMs[0] ?? Infinity);
      }
      expect(instances.map((one) => one.runs('http.yaml'))).toEqual(prefixes.map(() => http));
      expect(tokenDirectories()).toEqual(ofEarlierJobs);

      github.claims = claimsOf.schedule;
      await outputOf(github.step('check', 0));
      await site.db.delete('prod/search/default/http.yaml');
      const { code, stderr } = await github.step('check', 0).ended;
      expect(code, stderr).toBe(2);
    });

    test('pass the signal of a cancellation to apply, which leaves its rollout ready to resume', async () => {
      expect(await site.apply(rights.schemas)).toMatchObject({ code: 0 });
      const instance = await site.instance('prod/mailer/');
      const faster = site.checkout.edit('services/mailer/base/default/app.yaml', '600', '900');
      await site.checkout.commit('send faster');
      const job = github.step('apply', 0);
      await job.until('the candidate', () => instance.runs('app.yaml') === faster);
      job.signal('SIGINT');
      expect(await job.ended).toMatchObject({ code: 1 });
      expect((await rolloutStatus(site.db, 'prod/mailer/')).open).toMatchObject({ unattended: true });
    });
  },
);
