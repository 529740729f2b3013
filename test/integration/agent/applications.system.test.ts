import { join } from 'node:path';
import { afterAll, beforeAll, test } from 'vitest';
import { Sandbox } from '../../compat/lib/scenario.ts';
import { Skerry } from '../../compat/lib/skerry.ts';
import { casesInCi } from '../../lib/short-run.ts';
import { expectToFollowEverySwitch, WatchedDirectory } from './watched-directory.ts';

let skerry: Skerry;

beforeAll(async () => {
  skerry = await Skerry.start({ sizes: [1], protocols: [] });
});

afterAll(() => skerry.stop());

function start(sandbox: Sandbox, script: string, ...args: readonly string[]): Promise<WatchedDirectory> {
  const application = [process.execPath, join(import.meta.dirname, 'applications', script), ...args];
  return WatchedDirectory.start(sandbox, skerry.region().nodes[0]?.clientUrl ?? '', application);
}

// The provider polls its file every five seconds, so the tests run concurrently.
test.concurrent(
  "OpenFeature's flagd provider evaluates the flag of a promoted rollout, and returns to that value after a failed rollout",
  { tags: 'slow' },
  async (context) => {
    const host = await start(new Sandbox(context), 'flagd.mjs');
    await host.promote('v-1');
    await host.failHealthCheck();
    context.expect(host.releases).toEqual(['v-0', 'v-1', 'bad', 'v-1']);
  },
);

test.concurrent.for(
  casesInCi([0], [
    ['fs.watch on the directory', 'directory'],
    ['fs.watch on the file', 'file'],
    ['a reader of modification times', 'time'],
  ] as const),
)('%s follows every switch and every return', async ([, method], context) => {
  await expectToFollowEverySwitch(await start(new Sandbox(context), 'files.mjs', method));
});
