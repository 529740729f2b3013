// Runs the commands of docs/nats.md with all nine nodes, on the newest and the oldest nats-server that the page names.
import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect as connectTls, createServer, type TLSSocket } from 'node:tls';
import { connect } from '@skerry/client';
import { describe, expect, onTestFinished, test } from 'vitest';
import { localPrefixes } from '../../../infra/lib/system-programs.mjs';
import { checkoutRoot } from '../../support/harness/cli.ts';
import { natsProgram } from '../../support/harness/nats-broker.ts';
import { until } from '../../support/harness/until.ts';
import { blocksOf } from '../containers/manual.ts';
import { dial } from '../link-nats/ports.ts';
import {
  addRegion,
  counterOf,
  deploy,
  expectNatsSecured,
  expectStreamsRead,
  fileOf,
  removeRegion,
  setUpCommands,
  tlsOf,
  tokenOf,
} from './nats-site.ts';
import { Site } from './site.ts';

const [, ...versions] =
  /tested with nats-server ([\d.]+) and ([\d.]+)\.$/m.exec(
    readFileSync(join(checkoutRoot, 'docs', 'nats.md'), 'utf8'),
  ) ?? [];
const builds = [natsProgram ?? 'nats-server', join(localPrefixes.Debian, 'usr', 'sbin', 'nats-server')];
const regions = ['north', 'south', 'west'];

test('the manual names two versions', () => expect(versions).toHaveLength(2));

for (const version of versions) {
  const program = builds.find((build) =>
    spawnSync(build, ['--version'], { encoding: 'utf8' }).stdout?.endsWith(`v${version}\n`),
  );

  async function setUp(): Promise<Site> {
    const site = await Site.create();
    for (const region of [1, 2, 3]) site.operator.installNats(`127.0.${region}.9`, program ?? '');
    expect(await deploy(site, setUpCommands)).toMatch(/regions north,south,west\nhello\n$/);
    await expectStreamsRead(site);
    return site;
  }

  // Needs that version.
  describe.skipIf(program === undefined)(`with nats-server ${version} (skipped without it)`, () => {
    test('the regions replicate through the loss and the empty rebuild of a region, with and without an eviction', async () => {
      const site = await setUp();
      for (const lost of [2, 3]) {
        const [name, other] = [regions[lost - 1], 5 - lost];
        for (const machine of [9, 1, 2, 3]) await site.destroy(`10.0.${lost}.${machine}`);
        await expectStreamsRead(site, [1, other]);
        if (lost === 3) await site.type(`skerry region evict ${name} --yes`);
        await site.type(`skerry kv set without ${name}`);

        site.operator.installNats(`127.0.${lost}.9`, program ?? '');
        await deploy(
          site,
          blocksOf('nats.md', 'Rebuild a lost region', 'sh').join('').replace('10.0.2.', `10.0.${lost}.`),
        );
        const read = (key: string): string => `skerry kv get ${key} --endpoint wss://10.0.${lost}.1:7110\n`;
        expect(await site.type(read('greeting') + read('without'))).toBe(`hello\n${name}\n`);
        await expectStreamsRead(site);
      }
      await expectNatsSecured(site);
    });

    test('a renewal replaces the certificate of every port, fails no call, and closes no connection to NATS', async () => {
      const site = await setUp();
      const connects = (): Promise<number[]> =>
        Promise.all([1, 2, 3].map((region) => counterOf(site, region, 'skerry_link_connects_total')));
      const [connectsBefore, before] = [await connects(), await servedSerials(site)];
      const stopCalls = keepCalling(site);

      await site.type(blocksOf('security.md', 'Rotate certificates', 'sh').join(''));
      const renewed = serversOf().flatMap(({ file }) => Array<string>(3).fill(serialOf(site, file)));
      expect(renewed.filter((serial) => before.includes(serial))).toEqual([]);
      await until(
        'every port to serve its new certificate',
        async () => String(await servedSerials(site)) === String(renewed),
      );
      await expectStreamsRead(site);

      const { failures, successes } = await stopCalls();
      expect(failures).toEqual([]);
      expect(successes).toBeGreaterThan(30);
      expect(await connects()).toEqual(connectsBefore);
      expect(await serialsOfDialers(site)).toEqual(
        new Set(['north', 'south'].map((name) => serialOf(site, natsFile(name)))),
      );
    });

    test("a NATS server that is added later takes over from its region's first one, which then leaves", async () => {
      const site = await setUp();
      site.operator.installNats('127.0.2.8', program ?? '');
      await site.type(blocksOf('nats.md', 'Add a region or a NATS server', 'sh')[1] ?? '');
      for (const address of ['10.0.2.1', '10.0.2.2', '10.0.2.3']) {
        await site.kill(address);
        await deploy(site, 'shop/deploy.sh\nskerry region wait --timeout 2m');
      }
      await expectStreamsRead(site);

      await site.destroy('10.0.2.9');
      await site.type('skerry kv set greeting again --wait-regions all --timeout 1m');
      const removal = blocksOf('nats.md', 'Remove a region or a NATS server', 'sh').join('');
      expect(await deploy(site, removal.replace('south', 'south-nats1'))).toBe('removed south-nats1\n');
      await expectStreamsRead(site);
    });

    test('after a fourth region has come and gone, two of the three NATS servers elect a leader', async () => {
      const site = await setUp();
      await expectNatsSecured(site);
      await addRegion(site, program ?? '');
      await expectStreamsRead(site, [1, 4]);
      await removeRegion(site);
      for (const region of [1, 2, 3]) await site.kill(`10.0.${region}.9`);
      await site.destroy('10.0.3.9');
      await site.type('true');
      await expectStreamsRead(site, [1, 2]);
    });

    test('the commands that cluster init prints for one machine link regions with host names and two NATS servers each', async () => {
      const site = await Site.create();
      const at = (region: number, machine: number): string =>
        `localhost:${site.endpointOf(`10.0.${region}.${machine}`).port}`;
      const flags = ['eu.1', 'eu_2', '3'].map(
        (name, i) => `--region ${name}=${at(i + 1, 1)} --nats-server ${name}=${at(i + 1, 8)},${at(i + 1, 9)}`,
      );
      const { steps } = JSON.parse(await site.type(`skerry cluster init shop ${flags.join(' ')} -o json`)) as {
        steps: { commands: string[] }[];
      };
      site.operator.installNats('here', program ?? '');
      await site.type(`PATH=${site.operator.pathOn('here', '/usr/local/bin')}:$PATH`);
      expect(await site.type(steps.flatMap(({ commands }) => commands).join('\n'))).toBe('done\n');
      await site.type('skerry kv set greeting hello --wait-regions all');
    });
  });
}

function natsFile(region: string): string {
  return `nats/${region}-nats1/${region}-nats1`;
}

function serversOf(): { address: string; file: string }[] {
  return regions.flatMap((region, i) => [
    { address: `10.0.${i + 1}.9`, file: natsFile(region) },
    ...[1, 2, 3].map((n) => ({ address: `10.0.${i + 1}.${n}`, file: `nodes/${region}-${n}/${region}-${n}` })),
  ]);
}

function serialOf(site: Site, file: string): string {
  return new X509Certificate(fileOf(site, `${file}.pem`)).serialNumber;
}

/** The serial numbers of the certificates on the three ports of each server. */
async function servedSerials(site: Site): Promise<string[]> {
  const serials = [];
  for (const { address, file } of serversOf()) {
    const { host, port } = site.endpointOf(address);
    for (const offset of [0, 1, 2]) {
      const kind = file.startsWith('nats/') && offset === 0 ? 'client' : 'route';
      const socket = connectTls({ socket: await dial({ kind, host, port: port + offset }), host, ...tlsOf(site) });
      await once(socket, 'secureConnect');
      serials.push(socket.getPeerCertificate().serialNumber);
      socket.destroy();
    }
  }
  return serials;
}

/** Takes the place of west's NATS server, to see the certificates that the other two present when they connect. */
async function serialsOfDialers(site: Site): Promise<Set<string>> {
  const { host, port } = site.endpointOf('10.0.3.9');
  await site.destroy('10.0.3.9');
  const [cert, key] = ['.pem', '-key.pem'].map((suffix) => fileOf(site, natsFile('west') + suffix));
  const serials = new Set<string>();
  const server = createServer({ ca: tlsOf(site).ca, cert, key, requestCert: true }, (socket: TLSSocket) => {
    serials.add(socket.getPeerCertificate().serialNumber);
    socket.destroy();
  }).listen(port + 2, host);
  onTestFinished(() => void server.close());
  await until('both gateways to connect', () => serials.size >= 2);
  return serials;
}

/** Writes to all regions from each region, on a lasting connection and on new ones, until the result is called. */
function keepCalling(site: Site): () => Promise<{ failures: string[]; successes: number }> {
  const outcome = { failures: [] as string[], successes: 0 };
  const stop = new AbortController();
  const options = { tls: { ca: tlsOf(site).ca }, accessToken: tokenOf(site), timeoutMs: 10_000 };
  const callers = [1, 2, 3].map(async (region) => {
    const { host, port } = site.endpointOf(`10.0.${region}.1`);
    const open = (): ReturnType<typeof connect> => connect({ ...options, endpoints: [`wss://${host}:${port}`] });
    const lasting = await open();
    while (!stop.signal.aborted) {
      try {
        const fresh = await open();
        await Promise.all([lasting, fresh].map((db) => db.set(`load/${region}`, 'x', { regions: 'all' })));
        await fresh.close();
        outcome.successes++;
      } catch (error) {
        outcome.failures.push(String(error));
      }
    }
    await lasting.close();
  });
  onTestFinished(() => stop.abort());
  return async () => {
    stop.abort();
    await Promise.all(callers);
    return outcome;
  };
}
