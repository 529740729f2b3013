// Follows "Replace a node" of docs/operations.md, and "Change the cluster" of docs/deploy.md, with the files of `skerry cluster init`.
import { expect, test } from 'vitest';
import { until } from '../../support/harness/until.ts';
import { blocksOf } from '../containers/manual.ts';
import { deploy } from './nats-site.ts';
import { Site } from './site.ts';

test('a node that replaces a failed one votes, and the region restarts and is rebuilt', async () => {
  const site = await Site.create(/,10\.0\.[23]\.[23]/g);
  const [init, install = '', wait = '', check = ''] = blocksOf('deploy.md', 'Deploy three regions', 'sh');
  await site.type(init + install);
  await site.type(wait + check);
  await site.destroy('10.0.1.3');

  for (const commands of blocksOf('operations.md', 'Replace a node', 'sh')) await site.type(commands);
  await until('north-4 to vote', async () => /^north-4 +voter/m.test(await site.type('skerry member ls')));

  for (const node of [1, 2, 4]) await site.kill(`10.0.1.${node}`);
  await site.type('shop/deploy.sh');
  await site.type(wait);

  for (const node of [1, 2, 4]) await site.destroy(`10.0.1.${node}`);
  await site.type(`${blocksOf('deploy.md', 'Add a node', 'sh')[1]}${install}`);
  await site.type(wait);
  await site.destroy('10.0.1.1');
  expect(await site.type('skerry kv set greeting again --wait-regions all --timeout 1m')).toMatch(
    /north,south,west\n$/,
  );
});

test('a region of one node gets a second node, and the cluster a fourth region', async () => {
  const site = await Site.create(/,10\.0\.\d\.[23]/g);
  const [init, install = '', wait = '', check = ''] = blocksOf('deploy.md', 'Deploy three regions', 'sh');
  await deploy(site, init + install + wait + check);
  await deploy(site, blocksOf('deploy.md', 'Add a node', 'sh')[0].replace('add north-4', 'add north-2'));
  await until('north-2 to vote', async () => /^north-2 +voter/m.test(await site.type('skerry member ls')));
  await deploy(site, blocksOf('deploy.md', 'Add a region', 'sh').join('') + wait);
  expect(await site.type('skerry kv get greeting --home east')).toBe('hello\n');
});
