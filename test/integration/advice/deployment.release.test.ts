// Follows docs/deploy.md and docs/nats.md on a cluster whose first token was replaced, as both pages advise.
import { expect, test } from 'vitest';
import { natsProgram } from '../../support/harness/nats-broker.ts';
import { blocksOf, sectionOf } from '../containers/manual.ts';
import { deploy, expectStreamsRead, fileOf, setUpCommands } from '../deploy/nats-site.ts';
import { Site } from '../deploy/site.ts';

const oneNodeEach = /,10\.0\.\d\.[23]/g;
const [replaceToken] = blocksOf('deploy.md', 'Replace the first token', 'sh');

/** What a read of the greeting prints at a node, for the operator, for the first token and without a token. */
async function readsAt(site: Site, address: string): Promise<string[]> {
  const read = `skerry kv get greeting --endpoint wss://${address}:7110 --tls-ca shop/ca.pem 2>&1 || true`;
  const printed = [];
  for (const env of ['', '-u SKERRY_ACCESS_TOKEN_FILE', '-u SKERRY_ACCESS_TOKEN_FILE -u SKERRY_CONFIG'])
    printed.push(await site.type(`env ${env} ${read}`));
  return printed.map((text) => /UNAUTHENTICATED/.exec(text)?.[0] ?? text);
}

const onlyForOperator = ['hello\n', 'UNAUTHENTICATED', 'UNAUTHENTICATED'];

test('the check of a new token fails while a region hangs, and an added region accepts only that token', async () => {
  const site = await Site.create(oneNodeEach);
  const [init, start = '', ...checks] = blocksOf('deploy.md', 'Deploy three regions', 'sh');
  await site.type(init + start);
  await site.type(checks.join(''));

  const [, create = '', check = '', remove = ''] = /^(.*)^(skerry region wait[^\n]*)\n(.*)$/ms.exec(replaceToken) ?? [];
  const west = site.programs[2]!;
  west.signal('SIGSTOP');
  expect(await site.type(`${create}${check.replace('1m', '20s')} 2>&1 || echo failed`)).toMatch(/west.*failed\n$/s);
  west.signal('SIGCONT');
  await site.type(`${check}\n${remove}`);

  await deploy(site, blocksOf('deploy.md', 'Add a region', 'sh')[0] + check);
  const [, sync = ''] = /`(skerry region sync)`/.exec(sectionOf('deploy.md', 'Add a region')) ?? [];
  for (const home of ['north', 'south', 'west']) expect(await site.type(`${sync} --home ${home}`)).toContain('east');
  expect(await readsAt(site, '10.0.4.1')).toEqual(onlyForOperator);
});

// Needs a real nats-server.
test.skipIf(natsProgram === undefined)(
  'over NATS, the first region is rebuilt without the first token, and refuses strangers meanwhile (skipped without nats-server)',
  async () => {
    const site = await Site.create(oneNodeEach);
    const installNats = (region: number): void => site.operator.installNats(`127.0.${region}.9`, natsProgram ?? '');
    for (const region of [1, 2, 3]) installNats(region);
    await deploy(site, setUpCommands);
    await expectStreamsRead(site);
    await site.type(replaceToken);
    const logins = fileOf(site, 'nats/north-nats1/nats.conf').matchAll(/user: (\w+), password: "(\w+)"/g);
    const settings = fileOf(site, 'nodes/north-1/node.json');
    const held = Array.from(logins, ([, user, password]) => [user, settings.includes(password!)]);
    expect(Object.fromEntries(held)).toEqual({ skerry: true, route: false, gateway: false });

    for (const machine of [9, 1]) await site.destroy(`10.0.1.${machine}`);
    await site.type('skerry kv set meanwhile x --wait-regions majority --timeout 1m --endpoint wss://10.0.2.1:7110');

    // The node starts before its NATS server, and so without the access rules.
    const rebuild = blocksOf('nats.md', 'Rebuild a lost region', 'sh').join('').replace('10.0.2.', '10.0.1.');
    await site.type(`${rebuild.split('\n')[0]} 2>&1 || true`);
    await site.programs.at(-1)!.prints('node started');
    const write = 'skerry kv set greeting stranger --local --endpoint wss://10.0.1.1:7110 --tls-ca shop/ca.pem';
    expect(await site.type(`env -u SKERRY_ACCESS_TOKEN_FILE -u SKERRY_CONFIG ${write} 2>&1 || true`)).toContain(
      'UNAUTHENTICATED',
    );

    installNats(1);
    await deploy(site, rebuild);
    expect(await readsAt(site, '10.0.1.1')).toEqual(onlyForOperator);
    expect(await site.type('skerry kv get meanwhile --endpoint wss://10.0.1.1:7110')).toBe('x\n');
  },
);
