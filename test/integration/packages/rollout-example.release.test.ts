import { connect } from '@skerry/client';
import { rolloutKeys } from '@skerry/delivery-records';
import { expect, onTestFinished, test } from 'vitest';
import { chromiumPath, launch } from '../../support/chromium.ts';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';
import { Program } from '../../support/harness/program.ts';
import { freePorts } from '../../support/ports.ts';
import { openPage } from '../console/browser.ts';
import { repository } from './project.ts';

/* The example's failures, and what it leaves behind. The tests of the installed packages run it to its end. */

function startExample(endpoint: string): Program {
  const example = new Program([process.execPath, 'examples/rollout/demo.mjs', endpoint], { cwd: repository });
  onTestFinished(() => example.kill());
  return example;
}

test('the rollout example says how to start a cluster if none is running', async () => {
  expect(await startExample(`ws://127.0.0.1:${(await freePorts(1))[0]}`).ended).toEqual({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(/^Cannot connect to Skerry: .*\nRun "npm start" .*\n$/),
  });
});

test('the rollout example runs again after it was killed, and cleans up after SIGINT', async () => {
  const endpoint = endpointOf(await startRegion(['a']), 'a');
  const db = await connect({ endpoints: [endpoint] });
  onTestFinished(() => db.close());
  expect(await skerry(endpoint, ['upgrade', 'finalize'])).toMatchObject({ code: 0 });
  const killed = startExample(endpoint);
  await killed.prints('stage 1 of 3');
  await killed.kill();

  const next = startExample(endpoint);
  await next.prints('Waiting for the instances of another run');
  // The reports of the killed instances would expire after 15 s.
  for await (const { key } of db.entries(rolloutKeys('demo/').report(''))) await db.delete(key);
  await next.prints('stage 1 of 3');
  next.signal('SIGINT');
  expect(await next.ended).toMatchObject({
    code: 130,
    stdout: expect.stringMatching(/^Waiting for .*\nAborted [^]*\nAborted the unfinished rollout, .+\n$/),
  });
});

// The console runs only in a browser.
test.skipIf(chromiumPath === null)(
  'the rollout example leaves no alarm in the console (skipped without chromium)',
  { timeout: 120_000 },
  async () => {
    const region = await startRegion(['a']);
    const endpoint = endpointOf(region, 'a');
    expect(await skerry(endpoint, ['upgrade', 'finalize'])).toMatchObject({ code: 0 });
    expect(await startExample(endpoint).ended).toMatchObject({ code: 0 });
    const browser = await launch();
    onTestFinished(() => browser.close());
    const { page } = await openPage(browser, `http://127.0.0.1:${region.node('a').ports[2]}/#/rollouts`);
    await page.getByRole('link', { name: 'demo/' }).first().waitFor();
    expect(await page.getByText('missing').allTextContents()).toEqual([]);
  },
);
