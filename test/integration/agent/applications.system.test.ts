import { join } from 'node:path';
import { test } from 'vitest';
import { Sandbox } from '../../compat/lib/scenario.ts';
import { expectToFollowEverySwitch, WatchedDirectory } from './watched-directory.ts';

test("fs.watch on the directory or the file, a reader of modification times and OpenFeature's flagd provider follow every switch and every return", async (context) => {
  const sandbox = new Sandbox(context);
  const skerry = await sandbox.skerry({ sizes: [1], protocols: [] });
  const endpoint = skerry.region().nodes[0]?.clientUrl ?? '';
  const application = [process.execPath, join(import.meta.dirname, 'applications', 'together.mjs')];
  await expectToFollowEverySwitch(await WatchedDirectory.start(sandbox, endpoint, application));
});
