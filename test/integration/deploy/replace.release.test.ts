// Follows "Replace a node" of docs/operations.md with the files of `skerry cluster init`.
import { expect, test } from 'vitest';
import { until } from '../../support/harness/until.ts';
import { blocksOf } from '../containers/manual.ts';
import { Site } from './site.ts';

test('a node that replaces a failed one votes, and the region restarts with the settings that deploy.sh installs', async () => {
  const site = await Site.create(/,10\.0\.[23]\.[23]/g);
  const [init, deploy = '', wait = '', check = ''] = blocksOf('deploy.md', 'Deploy three regions', 'sh');
  const [, cluster = ''] = /the cluster (\S+) in shop/.exec(await site.type(init + deploy)) ?? [];
  await site.type(wait + check);
  await site.destroy('10.0.1.3');

  const [failed, { host, port }] = [site.endpointOf('10.0.1.3'), site.endpointOf('10.0.1.4')];
  const replaced = (text: string): string =>
    text
      .replaceAll('north-3', 'north-4')
      .replaceAll(failed.host, host)
      .replaceAll(/(?<=: ?)\d{5}\b/g, (old) =>
        [0, 1, 2].includes(Number(old) - failed.port) ? String(Number(old) - failed.port + port) : old,
      );
  const copy = blocksOf('deploy.md', "Add a node's directory", 'sh').join('');
  await site.type(`${copy.replace(/shop-\w+/, cluster).replaceAll('10.0.1.4', host)}sed -i /north-3/d shop/hosts`);
  site.edit('nodes/north-4/node.json', (text) => replaced(text).replace(/"bootstrap": \[[^\]]*\]/, '"join": true'));
  await site.type(deploy);
  const [replace] = blocksOf('operations.md', 'Replace a node', 'sh');
  await site.type(
    replace
      .replace('n3 n4', 'north-3 north-4')
      .replaceAll(/10\.0\.0\.4:711(\d)/g, (_, offset: string) => `${host}:${port + Number(offset)}`),
  );
  await until('north-4 to vote', async () => /^north-4 +voter/m.test(await site.type('skerry member ls')));

  await site.type('rm -r shop/nodes/north-3');
  for (const node of ['north-1', 'north-2', 'south-1', 'west-1']) site.edit(`nodes/${node}/node.json`, replaced);
  await site.type('shop/deploy.sh --replace');
  site.edit('operator.json', replaced);
  for (const node of [1, 2, 4]) await site.kill(`10.0.1.${node}`);
  await site.type('shop/deploy.sh');
  await site.type(wait);
  await site.destroy('10.0.1.1');
  expect(await site.type('skerry kv set greeting again --wait-regions all --timeout 1m')).toMatch(
    /north,south,west\n$/,
  );
});
