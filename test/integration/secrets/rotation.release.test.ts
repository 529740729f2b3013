import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { recordsUnder } from '@skerry/delivery-records';
import { expect, onTestFinished, test } from 'vitest';
import { skerry } from '../../support/harness/in-process.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import { until } from '../../support/harness/until.ts';
import { chromiumPath, launch } from '../../support/chromium.ts';
import { ageEncrypt, createIdentity, hasSops, sopsEncrypt, type Identity } from '../../support/encryption.ts';
import { ConsoleVisitor } from './console-visitor.ts';
import { filesBelow, search } from './search.ts';
import { runningFiles, runningVersion, Site, type Files, type Instance } from './site.ts';

/*
 * Two services go through the same steps with the same agent commands. `shop` has encrypted files. `plain` has the control: a
 * password that is not encrypted, and which the search must therefore find.
 */

const generations = ['old', 'rejected', 'new'] as const;
type Generation = (typeof generations)[number];
type Contents = readonly (Uint8Array | string)[];

const random = (): string => randomBytes(21).toString('base64url');
const secrets = Object.fromEntries(
  generations.flatMap((generation) => ['sops', 'age', 'regional'].map((kind) => [`${generation} ${kind}`, random()])),
);
const control = random();

/** The check fails for the generation `rejected`. Every command prints all files to both of its outputs. */
const printing = (directory: string): string => `cat ${directory}/*; cat ${directory}/* >&2`;
const commands = Object.entries({
  '--check': `${printing('"$SKERRY_DIR"')}; ! grep -q rejected "$SKERRY_DIR/db.yaml"`,
  '--reload': printing('files'),
  '--health': printing('files'),
}).flat();

const database = (generation: Generation, password = ''): string => `password: x${password}\nuser: ${generation}\n`;

/** The files that the agents of `shop` must deliver in the region with this index. */
function plaintextOf(generation: Generation, region: number): { 'db.yaml': string; 'tls.key': string } {
  return {
    'db.yaml': database(generation, secrets[`${generation} ${region === 1 ? 'regional' : 'sops'}`]),
    'tls.key': `${secrets[`${generation} age`]}\n`,
  };
}

function filesOf(generation: Generation, [common, regional]: readonly [Identity, Identity]): Files {
  const [first, second] = [plaintextOf(generation, 0), plaintextOf(generation, 1)];
  return {
    'shop/default/db.sops.yaml': sopsEncrypt('db.sops.yaml', first['db.yaml'], { to: [common] }),
    'shop/region-2/db.sops.yaml': sopsEncrypt('db.sops.yaml', second['db.yaml'], { to: [regional] }),
    'shop/default/tls.key.age': ageEncrypt(first['tls.key'], [common, regional]),
    'plain/default/db.yaml': database(generation, control),
  };
}

/** Resolves to every version of every report, once the cluster's stop has closed the client. */
async function recordReports(db: Client): Promise<Contents> {
  const reports: Uint8Array[] = [];
  try {
    for await (const { events } of db.watch(recordsUnder('report', ''), { prefix: true, cursor: '', as: 'bytes' }))
      reports.push(...events.flatMap(({ value }) => value ?? []));
  } catch (error) {
    expect(error).toMatchObject({ code: 'CLOSED' });
  }
  return reports;
}

/** Runs a command that only reads in this process, and keeps its output for the search. */
async function look(site: Site, line: string): Promise<void> {
  const { code, out, err } = await skerry(site.cluster.nodes[0]?.clientUrl ?? '', line.split(' '));
  expect(code, `${line}: ${err}`).toBe(0);
  site.outputs.push(out + err);
}

async function lookAtRollouts(site: Site, visitor: ConsoleVisitor, text: string): Promise<void> {
  for (const prefix of ['shop/', 'plain/']) {
    for (const format of ['table', 'json']) await look(site, `rollout status ${prefix} --show-secrets -o ${format}`);
    await visitor.visit('rollouts', prefix, text);
  }
}

async function lookAtKeys(site: Site, visitor: ConsoleVisitor, keys: readonly string[]): Promise<void> {
  for (const line of ['rollout ls', 'kv ls', 'kv ls -o json', 'kv export -']) await look(site, line);
  for (const key of keys) {
    for (const line of ['kv get --bytes', 'kv history', 'kv history -o json', 'kv diff'])
      await look(site, `${line} ${key}`);
    await visitor.visit('keys', key, 'rotate the passwords');
  }
  await visitor.visit('changes', '', 'rotate the passwords');
}

// The test needs the real programs, whose files and logs it searches.
test.skipIf(!hasSops || !hasNatsServer || chromiumPath === null)(
  'three regions rotate secrets in stages, and only the running versions have the plaintext (skipped without age, sops, nats-server and chromium)',
  { timeout: 240_000 },
  async () => {
    const site = await Site.start({ sizes: [1, 1, 1], link: 'nats' });
    onTestFinished(() => site.stop());
    const { cluster } = site;
    const browser = await launch();
    onTestFinished(() => browser.close());
    const visitor = new ConsoleVisitor(await browser.newPage(), cluster.nodes[0]?.adminUrl ?? '');
    const identities = [createIdentity(site.root, 'common'), createIdentity(site.root, 'regional')] as const;
    await site.run('upgrade finalize');
    const reports = recordReports(await cluster.region(0).client());

    await site.commit('add the passwords', filesOf('old', identities));
    await site.run('apply');
    await cluster.level();
    const start = (service: string, region: number): Promise<Instance> => {
      const files = ['--prefix', `${service}/`, '--layers', 'default,{region}'];
      const keys = ['--age-identity', identities[region === 1 ? 1 : 0].file, '--sops'];
      return site.addInstance(`${service}-${region + 1}`, [...files, ...keys, ...commands], region);
    };
    const shop = await Promise.all([0, 1, 2].map((region) => start('shop', region)));
    await start('plain', 0);
    const untilRunning = (generation: Generation): Promise<void> =>
      expect
        .poll(() => shop.map(runningFiles), { timeout: 30_000 })
        .toEqual(shop.map((_, region) => plaintextOf(generation, region)));
    await untilRunning('old');
    await cluster.level();

    await site.commit('try bad passwords', filesOf('rejected', identities));
    expect(await site.run('apply --only shop/', 2)).toMatch(/shop-\d.*check exited with 1/);
    expect(await site.run('apply --only plain/', 2)).toContain(control);
    await lookAtRollouts(site, visitor, 'check exited with 1');
    await untilRunning('old');

    const rotation = filesOf('new', identities);
    await site.commit('rotate the passwords', rotation);
    for (const format of ['table', 'json', 'markdown']) await site.run(`plan --show-secrets -o ${format}`);
    await site.run('plan --offline');
    expect(await site.run('apply --hold')).toMatch(/shop\/: stage 1 of 2 passed: 1 of 1.*shop\/: stage 2 of 2 passed/s);
    await untilRunning('new');
    await lookAtRollouts(site, visitor, 'rotate the passwords');
    for (const prefix of ['shop/', 'plain/']) await site.run(`rollout promote ${prefix}`);
    await site.run('plan --check');
    await lookAtKeys(site, visitor, Object.keys(rotation));
    const backup = join(site.root, 'backup.jsonl');
    await site.run(`backup save ${backup}`);

    await until('the agents to run the promoted version', () =>
      site.instances.every(({ agent }) => /stored version [^:]+: healthy\n$/.test(agent.stdout)),
    );
    await untilRunning('new');
    await cluster.level();
    // The processes are killed, so that a clean stop cannot remove anything before the search.
    const received = await visitor.received();
    await Promise.all([cluster.stop(), ...site.instances.map(({ agent }) => agent.kill())]);

    const places: Record<string, Contents> = {
      ...Object.fromEntries(cluster.nodes.map((node) => [`data of ${node.name}`, filesBelow(node.dataFolder)])),
      "the broker's store": filesBelow(join(cluster.folder, 'nats')),
      'the backup': [readFileSync(backup)],
      'the reports': await reports,
      "the agents' logs": site.instances.flatMap(({ agent }) => [agent.stdout, agent.stderr]),
      "the agents' state": site.instances.flatMap((one) => filesBelow(one.root, runningVersion(one))),
      'the output of the CLI': site.outputs,
      'what the console showed': visitor.shown,
      'what the console received': received,
    };
    for (const [place, contents] of Object.entries(places))
      expect.soft(search(contents, { control, ...secrets }), place).toEqual(['control']);

    // These logs have no values at all, so a line that each one must have stands in for the control.
    for (const { name, log } of cluster.nodes) {
      expect(log).toContain('node started');
      expect.soft(search([log], secrets), `log of ${name}`).toEqual([]);
    }
    const brokerLog = readFileSync(join(cluster.folder, 'nats.log'), 'utf8');
    expect(brokerLog).toContain('Server is ready');
    expect(search([brokerLog], secrets)).toEqual([]);

    expect(shop.map(({ root }) => search(filesBelow(root), secrets))).toEqual([
      ['new sops', 'new age'],
      ['new age', 'new regional'],
      ['new sops', 'new age'],
    ]);
  },
);
