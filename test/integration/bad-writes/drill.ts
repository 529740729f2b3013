/* The drill of I35: three regions of one node, with access control and an agent in each, meet a write that they cannot apply. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { rolloutKeys } from '@skerry/delivery-records';
import { expect } from 'vitest';
import { cleanedUp, killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { skerryBin, startAgent, startCli } from '../../support/harness/cli.ts';
import { Cluster, type LinkKind } from '../../support/harness/cluster.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { plantedBin, type PlantedBug } from '../../support/harness/planted-build.ts';
import type { Program, ProgramResult } from '../../support/harness/program.ts';
import { until } from '../../support/harness/until.ts';
import { recoveryCommands } from './runbook.ts';

const bootstrapToken = 'the-bootstrap-token-of-the-operator';
const local = { consistent: false } as const;
export const leaseMs = 8_000;

export type Bug = Pick<PlantedBug, 'onlyRemote'> & { readonly kind: 'throw' | 'loop' };

interface Agent {
  readonly name: string;
  readonly program: Program;
  readonly directory: string;
}

export class Drill {
  readonly cluster: Cluster;
  readonly #directory: string;
  readonly #bug: Bug;
  readonly #agents: Agent[] = [];
  readonly #tokens = { operator: bootstrapToken, shop: '' };
  /** The operator's clients, one for each region. */
  #clients: Client[] = [];
  /** The registers that were acknowledged, and null for a deleted one. */
  readonly #expected = new Map<string, string | null>();
  #orders = 0n;

  private constructor(cluster: Cluster, directory: string, bug: Bug) {
    this.cluster = cluster;
    this.#directory = directory;
    this.#bug = bug;
  }

  static async start(bug: Bug, link: LinkKind = 'direct'): Promise<Drill> {
    const directory = temporaryDirectory();
    const bin = plantedBin(directory, { ...bug, value: 'poison' });
    const settings = { bootstrapToken, ...(bug.kind === 'loop' && { applyCpuMsMax: 500 }) };
    const cluster = cleanedUp(await Cluster.plan({ sizes: [1, 1, 1], link, bin, settings }));
    for (const node of cluster.nodes) node.start({ args: ['--new-region'] });
    await cluster.joined();
    const drill = new Drill(cluster, directory, bug);
    await drill.#prepare();
    return drill;
  }

  async #prepare(): Promise<void> {
    const { cluster } = this;
    for (const region of cluster.regions) await region.finalized();
    const createToken = async (role: string, allow: string): Promise<string> => {
      await this.#succeed(`skerry access role set ${role} --allow ${allow}`);
      return (
        /skerry_\S+/.exec((await this.#succeed(`skerry access token create ${role} --role ${role}`)).stdout)?.[0] ?? ''
      );
    };
    writeFileSync(join(this.#directory, 'schema.json'), '{"type":"integer"}');
    const [operator, shop] = await Promise.all([
      createToken('admin', 'read,write,watch,operate:'),
      createToken('shop', 'read,watch,report:shop/'),
      this.#succeed('skerry schema set ports schema.json --keys ports/* --format json'),
    ]);
    Object.assign(this.#tokens, { operator, shop });
    await cluster.level();
    await this.#connect();
    for (const key of ['shop/limit', 'shop/mode', 'data/deleted']) await this.#set(0, key, 'old');
    await this.#order(0, {});
    await cluster.level();
    for (const node of cluster.nodes) this.#startAgent(node, node.name);
    await this.#agentsRun('old');
  }

  /** Leaves each region with acknowledged writes that no other region has, and halts all regions that the bug can halt. */
  async halt(): Promise<void> {
    const { cluster } = this;
    const [first, second, third] = cluster.nodes as [RegionNode, RegionNode, RegionNode];
    const leased = `${second.clientUrl.replace('ws', 'http')}/v1/kv/data/leased?ttl=${leaseMs}`;
    const headers = { authorization: `Bearer ${bootstrapToken}` };
    expect((await fetch(leased, { method: 'PUT', body: 'x', headers })).status).toBe(200);
    await cluster.isolate(cluster.region(2));
    await this.#set(2, 'data/unreplicated', 'new');
    await this.#set(2, 'data/deleted', null);
    await this.#order(2, {});
    const isRemote = this.#bug.onlyRemote === true;
    for (const db of isRemote ? this.#clients.slice(0, 1) : this.#clients) {
      const call = db.set('shop/limit', 'poison', { blocking: false, timeoutMs: isRemote ? 10_000 : 300 });
      expect(await call).toMatchObject({ valid: isRemote });
    }
    await this.#untilHalted(second);
    // The third region halts before it can give its writes to the second one.
    await cluster.heal();
    await this.#untilHalted(third);
    if (isRemote) {
      await this.#set(0, 'data/after', 'new');
      await this.#order(0, {});
    } else await this.#untilHalted(first);
    // A client sends its quorum-less writes to another region for a while after its node has died.
    await this.#connect();
    await this.#set(1, 'data/pending', 'new', local);
    await this.#order(1, local);
    const { stderr } = await this.#run(`skerry status --endpoint ${first.clientUrl}`);
    for (const region of ['region-2', 'region-3'])
      expect(stderr).toMatch(
        new RegExp(`^Trouble in ${region}: .*\\n.* on ${region}-1 has halted .*"shop/limit"`, 'm'),
      );
  }

  /** Restarts a halted node, and checks everything that must work there without a consistent read. */
  async expectServiceDuringHalt(): Promise<void> {
    const node = this.cluster.nodes[1] as RegionNode;
    expect(await node.stop()).toBe(0);
    node.start();
    await this.#untilHalted(node);
    const agent = this.#startAgent(node, 'newcomer', [
      '--max-unavailable',
      '1',
      '--',
      'sh',
      '-c',
      'echo started; exec sleep 600 >/dev/null 2>&1',
    ]);
    const at = `--local --endpoint ${node.clientUrl}`;
    const [read, listed, forbidden] = await Promise.all([
      this.#succeed(`skerry kv get data/pending ${at}`),
      this.#succeed(`skerry kv ls shop/ --keys-only ${at}`),
      this.#run(`skerry backup save denied.jsonl ${at}`, this.#tokens.shop),
    ]);
    expect([read.stdout.trim(), listed.stdout]).toEqual(['new', 'shop/limit\nshop/mode\n']);
    expect(forbidden).toMatchObject({ code: 1, stderr: expect.stringContaining('403') });
    await agent.program.prints('started\n');
    for (const one of this.#agents) expect([one.program.isRunning, fileOf(one, 'mode')]).toEqual([true, 'old']);
    expect(fileOf(agent, 'limit')).toBe('old');
  }

  /** Restarts every node on a build without the bug. */
  async resumeWithCorrectedBuild(): Promise<void> {
    for (const node of this.cluster.nodes) {
      await node.stop();
      node.start({ bin: skerryBin });
    }
    await this.cluster.region(1).ready();
    expect(await this.#clients[1]?.get('data/leased')).toMatchObject({ value: 'x' });
    await this.cluster.joined();
    this.#expected.set('shop/limit', 'poison');
  }

  /** Runs the `skerry` commands of docs/bad-writes.md and docs/backup.md, on the build that has the bug. */
  async recoverByManual(): Promise<void> {
    const { nodes } = this.cluster;
    const [status = '', collect = '', ...restore] = recoveryCommands().filter((line) => line.startsWith('skerry '));
    const { stderr } = await this.#run(status);
    const origin = this.#bug.onlyRemote === true ? 'region-1' : 'region-2';
    // The watchdog cannot tell which write of an entry has looped, so such a halt names all of them.
    const isLoop = this.#bug.kind === 'loop';
    const writes = isLoop
      ? `regions? of origin: .*${origin}.*"shop/limit".*`
      : `region of origin: ${origin}; keys: "shop/limit"`;
    expect(stderr).toMatch(new RegExp(`partition 0 on region-2-1 has halted before entry \\d+ \\(${writes}\\)`));
    expect(stderr).not.toContain('poison');
    const { stdout, stderr: warnings } = await this.#succeed(collect);
    expect(stdout).toMatch(/^saved 3 of 3 nodes in rescue\/nodes\nmerged .* of region-1\+region-2\+region-3\n$/);
    expect(warnings).toMatch(isLoop ? /^(Warning: replicas have halted at .*: data\/\w+(, data\/\w+)*\n)?$/ : /^$/);
    await Promise.all(nodes.map((node) => node.stop()));
    for (const { dataFolder } of nodes) renameSync(dataFolder, `${dataFolder}.old`);
    for (const node of nodes) node.start();
    for (const line of restore) await this.#succeed(line, bootstrapToken);
    // Every region has skipped the revisions from which its etcd and Consul clients could resume.
    for (const { adminUrl } of nodes) {
      const response = await fetch(`${adminUrl}/admin/revisions`, {
        headers: { authorization: `Bearer ${bootstrapToken}` },
      });
      const { partitions } = (await response.json()) as { partitions: { revision: number }[] };
      expect(partitions[0]?.revision).toBeGreaterThan(1_000_000);
    }
    this.#expected.set('data/leased', null);
  }

  /** All regions are equal, have every acknowledged value and the rules, and accept writes, which reach all agents. */
  async expectRecovered(): Promise<void> {
    await this.cluster.level();
    await this.#connect();
    for (const [at, db] of this.#clients.entries()) {
      const values = await Promise.all([...this.#expected.keys()].map(async (key) => [key, (await db.get(key)).value]));
      expect(values).toEqual([...this.#expected]);
      expect((await db.counter('data/orders').get()).value).toBe(this.#orders);
      await this.#set(at, 'shop/mode', `recovered-${at}`);
      await this.cluster.level();
    }
    await expect(this.#clients[2]?.set('ports/web', '"text"')).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
    await this.#agentsRun('recovered-2');
    const check = await until('equal regions', async () => {
      const { code, stdout } = await this.#run('skerry check convergence');
      return code === 0 && stdout;
    });
    expect(check).toMatch(/equal.* 3 nodes/s);
  }

  /** Waits until every agent has this value of `shop/mode`, and is registered. */
  async #agentsRun(mode: string): Promise<void> {
    const isRegistered = async (name: string): Promise<boolean> => {
      const page = await this.#clients[0]?.list(rolloutKeys('shop/').report(''), { as: 'text' });
      return page?.entries.some(({ value }) => value?.includes(JSON.stringify(name))) === true;
    };
    for (const agent of this.#agents)
      await agent.program.until(
        `${agent.name} to run ${mode} and register`,
        async () => fileOf(agent, 'mode') === mode && (await isRegistered(agent.name)),
      );
  }

  /** Restarts the node whenever its watchdog has ended it, as a supervisor would. */
  async #untilHalted(node: RegionNode): Promise<void> {
    await until(
      `${node.name} to halt`,
      async () => {
        if (!node.isRunning) {
          expect(this.#bug.kind).toBe('loop');
          node.start();
        }
        return (await node.status())?.partitions[0]?.role === 'halted' && (await node.isReady('local'));
      },
      60_000,
    );
  }

  #startAgent(node: RegionNode, name: string, flags: readonly string[] = []): Agent {
    const directory = join(this.#directory, name);
    const env = { SKERRY_ENDPOINTS: node.clientUrl, SKERRY_ACCESS_TOKEN: this.#tokens.shop };
    const common = ['--prefix', 'shop/', '--dir', directory, '--layout', 'volume', '--instance', name];
    const agent = {
      name,
      directory,
      program: killedAtEnd(startAgent([...common, ...flags], { cwd: this.#directory, env })),
    };
    this.#agents.push(agent);
    return agent;
  }

  async #connect(): Promise<void> {
    await Promise.all(this.#clients.map((db) => db.close()));
    const options = { accessToken: this.#tokens.operator, failover: false };
    this.#clients = await Promise.all(this.cluster.regions.map((region) => region.client(region.nodes, options)));
  }

  async #set(region: number, key: string, value: string | null, options: Partial<typeof local> = {}): Promise<void> {
    const db = this.#clients[region] as Client;
    expect(await (value === null ? db.delete(key, options) : db.set(key, value, options))).toMatchObject({
      valid: true,
    });
    this.#expected.set(key, value);
  }

  async #order(region: number, options: Partial<typeof local>): Promise<void> {
    expect(await this.#clients[region]?.counter('data/orders').add(1, options)).toMatchObject({ valid: true });
    this.#orders++;
  }

  #run(line: string, token = this.#tokens.operator): Promise<ProgramResult> {
    const env = { SKERRY_ENDPOINTS: this.cluster.nodes[0]?.clientUrl, SKERRY_ACCESS_TOKEN: token };
    return killedAtEnd(startCli(line.split(' ').slice(1), { cwd: this.#directory, env })).ended;
  }

  async #succeed(line: string, token?: string): Promise<ProgramResult> {
    const result = await this.#run(line, token);
    expect({ line, ...result }).toMatchObject({ line, code: 0, stderr: result.code === 0 ? result.stderr : '' });
    return result;
  }
}

function fileOf({ directory }: Agent, name: string): string | null {
  const path = join(directory, name);
  return existsSync(path) ? readFileSync(path, 'utf8') : null;
}
