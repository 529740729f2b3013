// Runs the commands of docs/nats.md. `nats.release.test.ts` adds the loss of a region, a renewal and an old nats-server.
import { expect, test } from 'vitest';
import { natsProgram } from '../../support/harness/nats-broker.ts';
import { blocksOf } from '../containers/manual.ts';
import { addRegion, deploy, expectNatsSecured, expectStreamsRead, removeRegion, setUpCommands } from './nats-site.ts';
import { countCommands, Site } from './site.ts';

test('the manual needs at most ten commands, with one to install nats-server on each of three machines', () => {
  const unpack = blocksOf('deploy.md', 'Install without Node.js', 'sh').join('');
  expect(countCommands(unpack + setUpCommands) + 3).toBeLessThanOrEqual(10);
});

// Needs a real nats-server.
test.skipIf(natsProgram === undefined)(
  "the manual's commands link three regions through NATS servers that guard every port, and add and remove a fourth (skipped without nats-server)",
  async () => {
    // To save time, each region keeps one node.
    const site = await Site.create(/,10\.0\.\d\.[23]/g);
    for (const region of [1, 2, 3]) site.operator.installNats(`127.0.${region}.9`, natsProgram ?? '');
    expect(await deploy(site, setUpCommands)).toMatch(/regions north,south,west\nhello\n$/);
    await expectStreamsRead(site);
    await expectNatsSecured(site);
    await addRegion(site, natsProgram ?? '');
    await removeRegion(site);
  },
);
