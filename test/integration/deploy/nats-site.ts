// The cluster of docs/nats.md, and the checks that its tests share.
import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';
import type { NatsTls } from '../../../packages/store/link-nats/src/server-address.ts';
import { until } from '../../support/harness/until.ts';
import { blocksOf } from '../containers/manual.ts';
import { converse, expectGuarded, type Login } from '../link-nats/ports.ts';
import type { Site } from './site.ts';

export const setUpCommands: string = blocksOf('nats.md', 'Set up NATS with a new cluster', 'sh').join('');

const regions = ['north', 'south', 'west'];

export function fileOf(site: Site, path: string): string {
  return readFileSync(join(site.operator.directory, 'shop', path), 'utf8');
}

/** The certificate of the node north-1. */
export function tlsOf(site: Site): NatsTls {
  const read = (name: string): string => fileOf(site, `nodes/north-1/${name}.pem`);
  return { ca: read('ca'), cert: read('north-1'), key: read('north-1-key') };
}

/** Types the commands up to `deploy.sh`, lets the services start, and returns the output of the remaining commands. */
export async function deploy(site: Site, commands: string): Promise<string> {
  const [, untilDeployed = '', rest = ''] = /^(.*deploy\.sh[^\n]*\n)(.*)$/s.exec(commands) ?? [];
  await site.type(untilDeployed);
  return site.type(rest);
}

export function tokenOf(site: Site): string {
  return (JSON.parse(fileOf(site, 'operator.json')) as { accessToken: string }).accessToken;
}

/** Regions also converge without streams, so only the nodes' counters show that they read them. */
export async function expectStreamsRead(site: Site, live: readonly number[] = [1, 2, 3]): Promise<void> {
  for (const writer of live) {
    const readers = live.filter((region) => region !== writer);
    const counts = (): Promise<number[]> =>
      Promise.all(readers.map((region) => counterOf(site, region, 'skerry_link_log_batches_received_total')));
    const before = await counts();
    const isRead = async (): Promise<boolean> => {
      await site.type(`skerry kv set probe x --wait-regions ${live.length} --endpoint wss://10.0.${writer}.1:7110`);
      return (await counts()).every((count, i) => count > (before[i] ?? 0));
    };
    await until(`the stream of region ${writer} to be read`, isRead, 90_000);
  }
}

/** The sum over the nodes of a region. */
export async function counterOf(site: Site, region: number, name: string): Promise<number> {
  const nodes = [1, 2, 3].map((node) => site.endpointOf(`10.0.${region}.${node}`));
  const options = { path: '/metrics', ca: tlsOf(site).ca, headers: { authorization: `Bearer ${tokenOf(site)}` } };
  let sum = 0;
  for (const { host, port } of nodes.filter((node) => site.operator.hosts.includes(node.host))) {
    const metrics = await new Promise<string>((resolve, reject) =>
      get({ ...options, host, port: port + 2, agent: false }, (response) => resolve(text(response))).on(
        'error',
        reject,
      ),
    );
    const [, count] = new RegExp(`^${name}\\S* (\\d+)$`, 'm').exec(metrics) ?? [];
    if (count === undefined) throw new Error(`${name} is not in:\n${metrics}`);
    sum += Number(count);
  }
  return sum;
}

export async function expectNatsSecured(site: Site): Promise<void> {
  const tls = tlsOf(site);
  for (const [i, cluster] of regions.entries()) {
    const config = fileOf(site, `nats/${cluster}-nats1/nats.conf`);
    const loginOf = (user: string): Login => ({
      user,
      pass: new RegExp(`user: ${user}, password: "(\\w+)"`).exec(config)?.[1] ?? '',
    });
    const [skerry, route, gateway] = [loginOf('skerry'), loginOf('route'), loginOf('gateway')];
    const nobody = { user: 'nobody', pass: '' };
    const { host, port } = site.endpointOf(`10.0.${i + 1}.9`);
    await expectGuarded({ kind: 'client', host, port }, tls, [skerry, route, gateway, nobody]);
    await expectGuarded({ kind: 'route', host, port: port + 1, cluster }, tls, [route, skerry, gateway]);
    await expectGuarded({ kind: 'gateway', host, port: port + 2 }, tls, [gateway, skerry, route]);

    const denied = ['other', '$JS.API.STREAM.DELETE.x', '$SYS.REQ.SERVER.PING', '>', '_INBOX.>'];
    const commands = ['skerry.x', ...denied]
      .map((subject, id) => (subject.endsWith('>') ? `SUB ${subject} ${id}\r\n` : `PUB ${subject} 0\r\n\r\n`))
      .join('');
    const response = await converse({ kind: 'client', host, port }, { tls, login: skerry }, commands);
    expect(
      Array.from(response.matchAll(/Permissions Violation for \w+ to "(.*?)"/g), ([, subject]) => subject),
    ).toEqual(denied);
  }
}

/** Adds the region east by the manual, and checks that the NATS servers have logged no password. */
export async function addRegion(site: Site, program: string): Promise<void> {
  site.operator.installNats('127.0.4.9', program);
  const earlier = site.programs;
  // Changes of the voters are 17 seconds apart, so a voter could not leave soon.
  const [commands] = blocksOf('nats.md', 'Add a region or a NATS server', 'sh');
  await deploy(site, commands.replace('add east', 'add east --non-voting'));
  expect(await site.type('skerry kv get greeting --home east')).toBe('hello\n');
  const passwords = fileOf(site, 'nats/east-nats1/nats.conf').match(/(?<=password: ")\w+/g) ?? [];
  expect(passwords).toHaveLength(4);
  const logs = [...earlier, ...site.programs].map(({ stdout, stderr }) => stdout + stderr).join('');
  expect(passwords.filter((password) => logs.includes(password))).toEqual([]);
}

/** Removes the region east by the manual. */
export async function removeRegion(site: Site): Promise<void> {
  for (const machine of [9, 1, 2, 3]) await site.destroy(`10.0.4.${machine}`);
  await site.type('skerry region evict east --yes; skerry region remove east');
  const commands = blocksOf('nats.md', 'Remove a region or a NATS server', 'sh').join('').replace('south', 'east');
  expect(await deploy(site, commands)).toBe('removed east-nats1\n');
  expect(await site.type('skerry cluster prune-nats shop')).toBe('east-nats1 is not a member\n');
}
