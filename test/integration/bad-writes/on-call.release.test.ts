// Follows docs/bad-writes.md on five nodes from `skerry cluster init`. The nodes are real, and `operator.ts` stands in for SSH.
import { appendFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { killedAtEnd } from '../../support/harness/cleanup.ts';
import { skerryBin } from '../../support/harness/cli.ts';
import { startNodeProgram } from '../../support/harness/node.ts';
import { plantedBin, type PlantedBug } from '../../support/harness/planted-build.ts';
import { outputOf, type Program, type ProgramResult } from '../../support/harness/program.ts';
import { until } from '../../support/harness/until.ts';
import { freeBasePort } from '../../support/ports.ts';
import { archive, Operator } from '../deploy/operator.ts';
import { commandsOf, mergeAgain, recoveryCommands, sectionOf } from './runbook.ts';

const hostsOf = { north: ['127.0.1.1', '127.0.1.2', '127.0.1.3'], south: ['127.0.2.1'], west: ['127.0.3.1'] };
const allHosts = Object.values(hostsOf).flat();
const patient = { timeout: 180_000 };

/** Makes `systemctl stop` end the machine's node, and wait for its exit. */
const stopService =
  '[ "$1" != stop ] || { kill "$(cat "$DESTDIR/pid")"; while kill -0 "$(cat "$DESTDIR/pid")" 2>/dev/null; do sleep 0.1; done; }\n';

class Site {
  readonly #operator = new Operator();
  /** The build that each machine starts. */
  readonly #builds = new Map<string, string>();
  /** Every process that has run on each machine. */
  readonly #runs = new Map(allHosts.map((host): [string, Program[]] => [host, []]));
  #environment = 'export SKERRY_CONFIG=$PWD/shop/operator.json';

  /** Deploys the cluster with a bug on some machines, and replaces its first token. */
  static async deploy(bug: PlantedBug, faulty: readonly string[] = allHosts): Promise<Site> {
    const site = new Site();
    const port = await freeBasePort();
    const { directory } = site.#operator;
    const bin = plantedBin(directory, bug);
    for (const host of faulty) site.#builds.set(host, bin);
    appendFileSync(join(directory, 'programs', 'systemctl'), stopService);
    const regions = Object.entries(hostsOf).map(
      ([region, hosts]) => `--region ${region}=${hosts.map((host) => `${host}:${port}`).join(',')}`,
    );
    await outputOf(site.#operator.shell(`skerry cluster init shop ${regions.join(' ')}`));
    await site.succeed(`shop/deploy.sh ${archive}`);
    await site.succeed('skerry region wait --timeout 1m');
    await site.succeed(commandsOf('deploy.md', 'Replace the first token').join('\n'));
    site.#environment += ' SKERRY_ACCESS_TOKEN_FILE=$PWD/shop/ops.token';
    await site.succeed('skerry kv set shop/limit 5 --wait-regions all');
    return site;
  }

  /** Runs a command of the manual with this site's addresses and directories, and then acts as systemd. */
  async run(command: string): Promise<ProgramResult> {
    const local = command
      .replaceAll(/10\.0\.(\d\.\d)/g, '127.0.$1')
      .replaceAll(/\bssh /g, 'ssh -- ')
      .replaceAll('sudo ', 'sudo -n ')
      .replaceAll('/var/lib/', () => '${DESTDIR:?}/var/lib/');
    const before = allHosts.map((host) => this.#operator.callsOn(host, 'systemctl').length);
    const result = await this.#operator.shell(`${this.#environment}\n${local}`).ended;
    for (const [at, host] of allHosts.entries()) {
      const calls = this.#operator.callsOn(host, 'systemctl').slice(before[at]);
      if (!calls.some((call) => /^(start|reload-or-restart) skerry\b/.test(call))) continue;
      const node = this.#runs.get(host)?.at(-1);
      if (node?.isRunning === true) node.signal('SIGHUP');
      else this.#start(host);
    }
    return result;
  }

  async succeed(command: string): Promise<ProgramResult> {
    const result = await this.run(command);
    expect({ command, ...result }).toMatchObject({ code: 0, stderr: result.code === 0 ? result.stderr : '' });
    return result;
  }

  async correct(host: string): Promise<void> {
    await this.stop(host);
    this.#builds.delete(host);
    await this.#start(host).prints('"msg"');
  }

  async stop(host: string): Promise<void> {
    await this.succeed(`ssh ${host} 'sudo systemctl stop skerry'`);
  }

  /** The machines on which a replica has ever halted. */
  get halted(): string[] {
    return allHosts.filter((host) =>
      this.#runs.get(host)?.some(({ stdout, stderr }) => (stdout + stderr).includes('has halted before entry')),
    );
  }

  /** Halts south with a write of its own, which therefore reaches no other region. */
  async haltSouth(): Promise<void> {
    await this.run('skerry kv set shop/limit poison --home south --timeout 500');
    await until('south to halt', () => this.halted.length > 0);
    await this.succeed('skerry kv set shop/pending kept --local --home south');
    await this.succeed('skerry kv set shop/quota 7');
  }

  async expectEverywhere(values: Record<string, string>): Promise<void> {
    expect((await this.succeed('skerry check convergence')).stdout).toMatch(/^equal: .* on 5 nodes of 3 regions/);
    for (const [key, value] of Object.entries(values))
      expect((await this.succeed(`skerry kv get ${key} --home west`)).stdout).toBe(`${value}\n`);
  }

  settingsOn(host: string): object {
    return JSON.parse(readFileSync(join(this.#settingsDirectory(host), 'node.json'), 'utf8')) as object;
  }

  /** `cluster init` knows that loopback addresses share a machine, and so names each service after its node. */
  #settingsDirectory(host: string): string {
    const etc = this.#operator.pathOn(host, '/etc');
    return join(etc, readdirSync(etc).find((name) => name.startsWith('skerry')) ?? '');
  }

  #start(host: string): Program {
    const [cwd, data] = [this.#settingsDirectory(host), this.#operator.pathOn(host, '/var/lib/skerry')];
    mkdirSync(data, { recursive: true });
    const bin = this.#builds.get(host) ?? skerryBin;
    const node = killedAtEnd(startNodeProgram(['--config', 'node.json', '--data-folder', data], { cwd, bin }));
    writeFileSync(this.#operator.pathOn(host, 'pid'), String(node.child.pid));
    this.#runs.get(host)?.push(node);
    return node;
  }
}

test(
  'the recovery without a corrected build keeps every other value, and halts no further region',
  patient,
  async () => {
    const site = await Site.deploy({ kind: 'throw', value: 'poison' });
    await site.haltSouth();
    const settings = allHosts.map((host) => site.settingsOn(host));
    const [status = '', ...commands] = recoveryCommands();
    expect((await site.run(status)).stderr).toContain('(region of origin: south; keys: "shop/limit")');
    for (const command of commands) {
      const { stdout, stderr } = await site.succeed(command);
      expect({ command, printed: stdout + stderr }).toEqual({
        command,
        printed: expect.not.stringMatching(/Warning|FAILED/),
      });
    }
    await site.expectEverywhere({ 'shop/limit': '5', 'shop/pending': 'kept', 'shop/quota': '7' });
    expect(site.halted).toEqual(hostsOf.south);
    expect(allHosts.map((host) => site.settingsOn(host))).toEqual(settings);
    expect((await site.succeed(mergeAgain())).stdout).toMatch(/^merged \d keys/);
  },
);

test('the recovery with a corrected build halts no further region in the order of the manual', patient, async () => {
  const site = await Site.deploy({ kind: 'throw', value: 'poison' });
  await site.haltSouth();
  const groups: Record<string, string[]> = {
    'healthy regions': [...hostsOf.north, ...hostsOf.west],
    'halted regions': [],
    'region of origin': hostsOf.south,
  };
  const order = sectionOf('bad-writes.md', 'Resume a halted partition').matchAll(/^ +\d\. The ([a-z ]+)[,.]/gm);
  for (const [, group = ''] of order) {
    for (const host of groups[group] ?? []) await site.correct(host);
    // A region that has resumed gets the time to pass its write on.
    if (group === 'region of origin') await site.succeed('skerry region sync --home south --timeout 30s');
  }
  await site.expectEverywhere({ 'shop/limit': 'poison', 'shop/pending': 'kept', 'shop/quota': '7' });
  expect(site.halted).toEqual(hostsOf.south);
});

test('backup collect saves the other regions while the home of the profile is down', patient, async () => {
  const site = await Site.deploy({ kind: 'throw', value: 'poison' });
  for (const host of hostsOf.north) await site.stop(host);
  expect(await site.run('skerry backup collect rescue')).toMatchObject({
    code: 4,
    stdout: expect.stringMatching(/^saved 2 of 5 nodes.*\nmerged 1 key of south\+west\n$/),
    stderr: expect.stringMatching(/^(Warning: north\/north-\d was not saved: .*ECONNREFUSED.*\n){3}/),
  });
});

test('the runbook for a value that differs between regions names its key', patient, async () => {
  const site = await Site.deploy({ kind: 'otherBytes', value: '5000', stored: '4000' }, hostsOf.west);
  await site.succeed('skerry kv set shop/limit 5000 --wait-regions all');
  const [find = ''] = commandsOf('bad-writes.md', 'Repair a value that differs between regions');
  expect((await site.run(find)).stdout).toMatch(/^shop\/limit +\S+ +4000 +west-1$/m);
  await site.succeed('skerry kv set shop/limit 5001');
  await site.expectEverywhere({ 'shop/limit': '5001' });
});
