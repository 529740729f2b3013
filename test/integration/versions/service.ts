// A service whose instances, operators and nodes can each be of this version or of the previous release.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { connect, type Client } from '@skerry/client';
import { bindConfig } from '@skerry/config';
import type { RolloutStatus } from '@skerry/delivery';
import { recordKey } from '@skerry/delivery-records';
import { expect, onTestFinished } from 'vitest';
import {
  binOf,
  checkoutOf,
  loadConnect,
  previousRelease,
  thisVersion,
  type Release,
} from '../../support/harness/builds.ts';
import { killedAtEnd } from '../../support/harness/cleanup.ts';
import { skerryBin, startAgent, startCli, type CliOptions } from '../../support/harness/cli.ts';
import { outputOf, type Program } from '../../support/harness/program.ts';
import type { Region } from '../../support/harness/region.ts';
import { startRegion } from './regions.ts';
import { packagePath } from '../../support/package-path.mjs';

export type Version = Release | typeof thisVersion;

export const versions: readonly Version[] = [previousRelease, thisVersion];
export const patience = { timeout: 60_000, interval: 200 };
export const schema = {
  '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) },
} as const;

interface Libraries {
  readonly connect: typeof connect;
  readonly bindConfig: typeof bindConfig;
}

export async function librariesOf(version: Version): Promise<Libraries> {
  if (version === thisVersion) return { connect, bindConfig };
  const open = await loadConnect(version);
  const library = pathToFileURL(packagePath(await checkoutOf(version), 'config', 'dist/index.js'));
  return { connect: open, bindConfig: ((await import(library.href)) as Libraries).bindConfig };
}

export async function binOfVersion(version: Version): Promise<string> {
  return version === thisVersion ? skerryBin : binOf(version);
}

/** Resolves to a function that returns the `skerry` command of each of these versions. */
export async function binsOf(needed: readonly Version[]): Promise<(version: Version) => string> {
  const bins = new Map<Version, string>();
  for (const version of needed) bins.set(version, await binOfVersion(version));
  return (version) => {
    const bin = bins.get(version);
    if (bin === undefined) throw new Error(`version ${version} is not one of ${needed.join(', ')}`);
    return bin;
  };
}

export async function startNode(version: Version): Promise<Region> {
  return startRegion({ nodes: 1, bin: await binOfVersion(version), connect: (await librariesOf(version)).connect });
}

export interface Instance {
  /** The values of `default/app` that it has loaded, in order. */
  readonly loads: () => string[];
}

export interface BindingOptions {
  readonly name?: string;
  readonly isHealthy?: (app: string | undefined) => boolean;
}

/** The prefix `shop/`. It begins with the value `1` in `default/app`. */
export class Service {
  readonly prefix = 'shop/';
  readonly #region: Region;
  readonly #binOf: (version: Version) => string;
  readonly #directory: string;
  #db: Promise<Client> | null = null;

  private constructor(region: Region, bins: (version: Version) => string) {
    this.#region = region;
    this.#binOf = bins;
    this.#directory = join(region.folder, 'service');
  }

  static async in(region: Region): Promise<Service> {
    const service = new Service(region, await binsOf(versions));
    await outputOf(service.apply(previousRelease, '1'));
    return service;
  }

  run(version: Version, line: string, rest: readonly string[] = []): Program {
    return killedAtEnd(startCli([...line.split(' '), ...rest], this.#optionsOf(version)));
  }

  #optionsOf(version: Version): CliOptions {
    const env = { SKERRY_ENDPOINTS: endpointsOf(this.#region).join() };
    return { bin: this.#binOf(version), cwd: this.#directory, env };
  }

  /** Writes a file of the next apply. */
  write(path: string, text: string): void {
    const file = join(this.#directory, 'config', path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }

  /** Applies `app`, in stages if there are any. `flags` begins with the stages. */
  apply(version: Version, app: string, flags?: string): Program {
    this.write('default/app', app);
    const line = `apply config --prefix ${this.prefix} -m app-${app} -o json`;
    if (flags === undefined) return this.run(version, line);
    return this.#runController(version, `${line} --drift overwrite --bake 1s --stages ${flags}`);
  }

  /** Runs `skerry rollout COMMAND PREFIX -o json`. Flags may follow the command. */
  rollout(version: Version, command: string): Program {
    return this.#runController(version, `rollout ${command} ${this.prefix} -o json`);
  }

  async status(version: Version): Promise<RolloutStatus> {
    return jsonOf<RolloutStatus>(this.rollout(version, 'status'));
  }

  /** Waits until a controller that was given `--gate` is at the gate of this stage. It stays there until {@link openGate}. */
  async atGate(controller: Program, stage = 1): Promise<void> {
    const file = join(this.#directory, `at-gate-${stage}`);
    await controller.until(`the gate of stage ${stage}`, () => existsSync(file));
    rmSync(file);
  }

  openGate(stage: number): void {
    writeFileSync(join(this.#directory, `open-${stage}`), '');
  }

  /** Starts an agent with a health check, and waits for its report. */
  async agent(version: Version): Promise<Instance> {
    const name = `agent-${version}`;
    const commands = ['--health', 'true', '--reload', `(cat ${name}/default/app; echo) >> ${name}.loads`];
    const flags = `--prefix ${this.prefix} --dir ${name} --instance ${name}`.split(' ');
    killedAtEnd(startAgent([...flags, ...commands], this.#optionsOf(version)));
    await this.#awaitReport(name);
    return { loads: () => this.lines(`${name}.loads`) };
  }

  /** Starts an agent that supervises a command, and so has a budget of one. The command needs half a second to start. */
  async supervisor(version: Version, name: string): Promise<Instance> {
    const script = [
      `trap 'rm ${name}.ready; echo down >> outages; exit' TERM`,
      `(cat ${name}/default/app; echo) >> ${name}.loads`,
      `sleep 0.5; echo up >> outages; touch ${name}.ready`,
      'while kill -0 $PPID; do sleep 0.2; done',
    ].join('\n');
    const flags = `--prefix ${this.prefix} --dir ${name} --instance ${name} --min-healthy 1s`.split(' ');
    const command = ['--health', `test -e ${name}.ready`, '--', 'sh', '-c', script];
    killedAtEnd(startAgent([...flags, ...command], this.#optionsOf(version)));
    await this.#awaitReport(name);
    return { loads: () => this.lines(`${name}.loads`) };
  }

  /** The lines of a file that the instances append to. In `outages`, each supervised command notes when it is `up` and `down`. */
  lines(file: string): string[] {
    return readFileSync(join(this.#directory, file), 'utf8').trim().split('\n');
  }

  /** Starts a binding with a health check and a client of its own release, and waits for its report. */
  async binding(version: Version, options: BindingOptions = {}): Promise<Instance> {
    const { name = `binding-${version}`, isHealthy = () => true } = options;
    const { bindConfig: bind, connect: open } = await librariesOf(version);
    const loads: string[] = [];
    const config = await bind(() => open({ endpoints: endpointsOf(this.#region) }), {
      prefix: `${this.prefix}default/`,
      schema,
      format: 'text',
      startTimeoutMs: patience.timeout,
      rollout: { prefix: this.prefix, instance: name, health: () => isHealthy(loads.at(-1)) },
    });
    onTestFinished(() => config.close());
    const load = (value: unknown): number => loads.push((value as { app: string }).app);
    load(config.value);
    config.onChange(load);
    await this.#awaitReport(name);
    return { loads: () => loads };
  }

  /** An agent and a binding of each release. */
  mixedFleet(): Promise<Instance[]> {
    return Promise.all(versions.flatMap((version) => [this.agent(version), this.binding(version)]));
  }

  /** Waits until every instance reports that it is healthy on the stored values, so that the next rollout can select it. */
  async settled(): Promise<void> {
    const states = async (): Promise<Set<string>> =>
      new Set((await this.#reports()).map(({ state, rollout }) => `${state} ${rollout}`));
    await expect.poll(states, patience).toEqual(new Set(['healthy null']));
  }

  async #awaitReport(name: string): Promise<void> {
    await expect
      .poll(() => this.#reports(), patience)
      .toContainEqual(expect.objectContaining({ name, state: 'healthy' }));
  }

  async #reports(): Promise<{ readonly state: string; readonly rollout: string | null }[]> {
    const db = await (this.#db ??= this.#region.client());
    const { entries } = await db.list(`${recordKey('report', this.prefix)}instance/`);
    return entries.map(({ value }) => JSON.parse(value ?? ''));
  }

  /** The flag `--gate` gets its command here. The command ends itself with its controller, because a kill does not reach it. */
  #runController(version: Version, line: string): Program {
    const gate =
      'touch at-gate-$SKERRY_ROLLOUT_STAGE; until test -e open-$SKERRY_ROLLOUT_STAGE; do kill -0 $PPID || exit; sleep 0.2; done';
    const hasGate = line.includes(' --gate');
    return this.run(version, line.replace(' --gate', ''), hasGate ? ['--gate', gate] : []);
  }
}

function endpointsOf({ nodes }: Region): string[] {
  return nodes.map(({ clientUrl }) => clientUrl);
}

/** Rejects unless the program exits with 0. */
export async function jsonOf<T>(program: Program): Promise<T> {
  return JSON.parse(await outputOf(program)) as T;
}

/** Waits until each instance has loaded exactly these values. */
export async function expectLoads(instances: readonly Instance[], values: readonly string[]): Promise<void> {
  await expect.poll(() => instances.map(({ loads }) => loads()), patience).toEqual(instances.map(() => values));
}
