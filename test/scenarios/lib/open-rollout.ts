import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startAgent, startCli } from '../../support/harness/cli.ts';
import type { Cluster } from '../../support/harness/cluster.ts';
import type { Program } from '../../support/harness/program.ts';
import type { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { flagsOf, runAs, writeRelease, type Operator } from './delivery.ts';

const waitMsMax = 120_000;

interface RolloutStatus {
  readonly regions: readonly { readonly groups: readonly { readonly state: string }[] }[];
}

/**
 * A rollout of release 2 to one agent per region, after `setUpDelivery`. Its `skerry apply` keeps running, and its gate
 * holds it in the first stage until {@link complete}.
 */
export class OpenRollout {
  readonly #regions: readonly Region[];
  readonly #home: Region;
  readonly #operator: Operator;
  readonly #commands: Program[] = [];
  #apply: Program | null = null;

  constructor(cluster: Pick<Cluster, 'regions'>, operator: Operator) {
    this.#regions = cluster.regions;
    this.#home = cluster.regions[0] as Region;
    this.#operator = operator;
  }

  /** Resolves once one agent runs the candidate, and the gate has started. */
  async open(): Promise<void> {
    const home = this.#home;
    // Dozens of agents that start together would take the CPU that the nodes need to respond.
    for (const region of this.#regions) {
      const flags = `--prefix shop/ --dir files-${region.name} --instance ${region.name}`.split(' ');
      const reload = ['--reload', `cat files-${region.name}/app.json >> loaded-${region.name}`];
      this.#start(startAgent, region, [...flags, ...reload]);
      const hasLoaded = (): boolean => existsSync(join(home.folder, `loaded-${region.name}`));
      await until(`the agent of ${region.name} to load its files`, hasLoaded, waitMsMax);
    }
    const healthyCount = async (): Promise<number> => {
      const { regions } = JSON.parse(
        await runAs(home, this.#operator, 'rollout status shop/ -o json'),
      ) as RolloutStatus;
      return regions.filter(({ groups }) => groups.some(({ state }) => state === 'healthy')).length;
    };
    await until('every agent to report', async () => (await healthyCount()) === this.#regions.length, waitMsMax);
    writeRelease(home, 2);
    const gate = ['--gate', 'touch at-gate; until test -e go; do sleep 0.5; done'];
    const line = 'apply config --prefix shop/ -m second --stages 1,100% --bake 1s --deadline 1h';
    const apply = this.#start(startCli, home, [...line.split(' '), ...gate]);
    this.#apply = apply;
    const isAtGate = (): boolean => {
      if (apply.child.exitCode !== null) throw new Error(`the rollout ended before its gate: ${apply.output}`);
      return existsSync(join(home.folder, 'at-gate'));
    };
    await until('the first stage to pass', isAtGate, waitMsMax);
  }

  /** Exactly one agent has switched to the candidate, and none has switched back. */
  problemsWhileOpen(): string[] {
    if (this.#apply?.child.exitCode !== null) return [`the rollout has ended: ${this.#apply?.output}`];
    const loads = this.#loads().toSorted().join(' ');
    const expected = this.#regions.map((_, at) => (at === this.#regions.length - 1 ? '1,2' : '1')).join(' ');
    return loads === expected ? [] : [`in the first stage, the agents have loaded the releases ${loads}`];
  }

  /** Opens the gate, and checks that the rollout is promoted and that each agent has switched once. */
  async complete(): Promise<string[]> {
    const problems = this.problemsWhileOpen();
    writeFileSync(join(this.#home.folder, 'go'), '');
    await until('the rollout to end', () => this.#apply?.child.exitCode !== null, waitMsMax);
    if (this.#apply?.child.exitCode !== 0) problems.push(`the rollout failed: ${this.#apply?.output}`);
    const stored = await runAs(this.#home, this.#operator, 'kv get shop/app.json');
    if (stored.trim() !== '{"release":2}') problems.push(`after the rollout, the stored value is ${stored}`);
    const loads = this.#loads();
    if (loads.some((one) => one !== '1,2')) problems.push(`the agents have loaded the releases ${loads.join(' ')}`);
    return problems;
  }

  /** Kills the agents and `skerry apply`, which leaves the rollout as it is. */
  async close(): Promise<void> {
    for (const { child } of this.#commands) child.kill('SIGKILL');
    // The gate outlives its command, and ends when it finds this file.
    writeFileSync(join(this.#home.folder, 'go'), '');
    await Promise.all(this.#commands.map(({ ended }) => ended));
  }

  /** For each agent, the releases that it has loaded, in order. */
  #loads(): string[] {
    const textOf = ({ name }: Region): string => readFileSync(join(this.#home.folder, `loaded-${name}`), 'utf8');
    return this.#regions.map((region) => textOf(region).match(/\d+/g)?.join() ?? '');
  }

  #start(start: typeof startCli, region: Region, args: readonly string[]): Program {
    const options = { bin: this.#operator.bin, cwd: this.#home.folder, isAttached: true };
    const command = start([...args, ...flagsOf(region, this.#operator)], options);
    this.#commands.push(command);
    return command;
  }
}
