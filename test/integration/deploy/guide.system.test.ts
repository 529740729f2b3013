// Runs the commands of docs/deploy.md. The nodes are real, and `site.ts` stands in for SSH and systemd.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { blocksOf } from '../containers/manual.ts';
import { countCommands, Site } from './site.ts';

const commandsOf = (heading: string): string[] => blocksOf('deploy.md', heading, 'sh');

test('the guide needs at most eight commands from the archive to the first replicated write', () => {
  const commands = [...commandsOf('Install without Node.js'), ...commandsOf('Deploy three regions')].join('');
  expect(countCommands(commands)).toBeLessThanOrEqual(8);
});

test('the commands of the guide lead to three secured regions and a protected service', async () => {
  // To save time, only the first region keeps all three nodes.
  const site = await Site.create(/,10\.0\.[23]\.[23]/g);
  const { operator, type } = site;
  const refusalOf = (command: string): Promise<string> => type(`${command} 2>&1 || true`);
  const [init = '', deploy = '', wait = '', check = ''] = commandsOf('Deploy three regions');

  await type(`${init}${deploy}rm -r shop/ca`);
  const nodes = site.programs;
  expect(nodes).toHaveLength(5);
  expect(await type(wait)).toBe('done\n');
  expect(await type(check)).toMatch(/regions north,south,west\nhello\n$/);
  const inWest = '--endpoint wss://10.0.3.1:7110 --tls-ca shop/ca.pem';
  expect(await refusalOf(`env -u SKERRY_CONFIG skerry kv get greeting ${inWest}`)).toContain('UNAUTHENTICATED');

  await type(commandsOf('Replace the first token').join(''));
  await Promise.all(nodes.map((node) => node.prints('settings reloaded')));
  expect(await refusalOf('env -u SKERRY_ACCESS_TOKEN_FILE skerry kv get greeting')).toContain('UNAUTHENTICATED');

  const [roles = '', protect = '', fetch = ''] = commandsOf('Protect a service');
  // An instance has no profile.
  await type(`${roles}${protect}unset SKERRY_CONFIG\n${fetch}`);
  expect(readFileSync(join(operator.directory, 'config', 'app.yaml'), 'utf8')).toBe('timeoutMs: 500');
  const write = `SKERRY_ACCESS_TOKEN_FILE=shop/ci.token skerry kv set prod/shop/app.yaml x ${inWest}`;
  expect(await refusalOf(write)).toMatch(/^PROTECTED/);

  // The profile still works after its directory has moved and its first region is lost.
  await type('mv shop moved; export SKERRY_CONFIG=moved/operator.json SKERRY_ACCESS_TOKEN_FILE=moved/ops.token');
  for (const node of nodes.slice(0, 3)) node.signal('SIGKILL');
  const status = await type('skerry status 2>&1');
  expect(status).toMatch(/^Warning: north is unreachable, so this response comes from (south|west)/);
  expect(status).toMatch(/^Could not ask north, .*north-1: .*ECONNREFUSED/m);
  expect(await refusalOf('skerry backup save --local saved.jsonl')).toContain('nothing was saved');
});
