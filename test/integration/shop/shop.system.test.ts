import { join } from 'node:path';
import { onTestFinished, test } from 'vitest';
import { chromiumPath } from '../../support/chromium.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { Program } from '../../support/harness/program.ts';
import { freeBasePort } from '../../support/ports.ts';
import { repository } from '../packages/project.ts';
import { expectUnitTestsPass, shopThroughOutage } from './journey.ts';

const starter =
  (env: NodeJS.ProcessEnv) =>
  (...args: string[]): Program =>
    new Program([process.execPath, ...args], { cwd: join(repository, 'examples', 'shop'), env, isAttached: true });

test("the shop's unit tests pass", () => expectUnitTestsPass(starter({})));

// The page runs only in a browser.
test.skipIf(chromiumPath === null)(
  'a customer stays signed in and orders while a region is destroyed (skipped without chromium)',
  async () => {
    const basePort = await freeBasePort();
    const dev = new DevProcess(basePort, ['--nodes', '1,1,1']);
    onTestFinished(() => dev.stop());
    await dev.ready();
    await shopThroughOutage({
      endpoint: `ws://127.0.0.1:${basePort + 210}`,
      start: starter({ SKERRY_DATA: dev.folder }),
    });
  },
);
