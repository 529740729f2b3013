import { execFile } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { pause, until } from '../../support/harness/until.ts';
import type { Release as Version } from '../../support/harness/builds.ts';
import { Expectations, within } from '../lib/expect.ts';
import { show, type Figure, type Report } from '../lib/scenario.ts';
import type { Api } from './cluster/api.ts';
import type { Directories } from './cluster/control-plane.ts';
import type { Kubelet } from './cluster/kubelet.ts';
import type { Network } from './cluster/network.ts';
import { atNormalPriority } from './cluster/processes.ts';
import type { Load } from './load.ts';
import { documentedCommands } from './manual.ts';
import type { Release } from './release.ts';

export interface Cluster extends Directories {
  readonly api: Api;
  readonly network: Network;
  readonly kubelet: Kubelet;
  readonly repository: string;
  /** The built checkouts of the versions that the rows start from. */
  readonly checkouts: Readonly<Partial<Record<Version, string>>>;
  /** For the operator's shell. */
  readonly env: NodeJS.ProcessEnv;
  readonly say: (line: string) => void;
}

/** One operation on the chart. Rows run concurrently, each in its own namespaces. */
export interface Row {
  readonly name: string;
  /** The earlier version that the row installs first. */
  readonly from?: Version;
  readonly run: (trial: Trial) => Promise<void>;
}

const gapMsMax = 1_000;
/** Only ends a row that hangs. */
const stepMsMax = 300_000;
const pollMs = 200;

/** One run of a row: the operator's shell, and the results. */
export class Trial {
  readonly cluster: Cluster;
  readonly expect: Expectations = new Expectations();
  readonly loads: { readonly load: Load; readonly release: Release }[] = [];
  readonly #row: Row;
  readonly #directory: string;
  readonly #figures: Figure[] = [];

  constructor(cluster: Cluster, row: Row) {
    this.cluster = cluster;
    this.#row = row;
    this.#directory = join(cluster.state, 'rows', row.name);
    mkdirSync(this.#directory, { recursive: true });
    symlinkSync(join(cluster.repository, 'infra'), join(this.#directory, 'infra'));
  }

  /** The built checkout of the row's earlier version. */
  get earlierCheckout(): string {
    const { name, from } = this.#row;
    const checkout = from === undefined ? undefined : this.cluster.checkouts[from];
    if (checkout === undefined) throw new Error(`the row ${name} names no earlier version`);
    return checkout;
  }

  /** Runs the row, and then checks that no acknowledged write is lost. */
  async run(): Promise<Report> {
    const { name } = this.#row;
    const startMs = performance.now();
    try {
      await this.#row.run(this);
      for (const { load, release } of this.loads) {
        await load.stop();
        this.expect.problems.push(
          ...(await within('the final listing', stepMsMax, load.problems(release.clientOptions))),
        );
      }
      this.#figures.push({
        name: 'acknowledged writes',
        value: this.loads.reduce((sum, { load }) => sum + load.count, 0),
        unit: 'count',
      });
    } catch (error) {
      this.expect.problems.push((error as Error).message);
    }
    for (const { load } of this.loads) await load.stop();
    await Promise.all(
      Array.from(new Set(this.loads.map(({ release }) => release)), (release) => this.#uninstall(release)),
    );
    const violations = this.expect.problems.map((problem) => `${name}: ${problem}`);
    this.cluster.say(`${name} took ${Math.round((performance.now() - startMs) / 1_000)} s`);
    for (const violation of violations) this.cluster.say(violation);
    return { figures: this.#figures.map((figure) => ({ ...figure, name: `${name}: ${figure.name}` })), violations };
  }

  /** Resolves to the standard output. Rejects with the error output at the first command that fails. */
  shell(script: string): Promise<string> {
    const log = (text: string): void => appendFileSync(join(this.cluster.logs, `${this.#row.name}.log`), text);
    log(`${new Date().toISOString()} $ ${script}\n`);
    const options = { cwd: this.#directory, env: this.cluster.env, timeout: stepMsMax };
    return new Promise((resolve, reject) => {
      execFile(
        'nice',
        atNormalPriority(['bash', '-e', '-o', 'pipefail', '-c', script]),
        options,
        (error, stdout, stderr) => {
          log(stdout + stderr);
          if (error === null) resolve(stdout);
          else
            reject(
              new Error(
                `${script.split('\n')[0]} failed: ${stderr.trim().slice(-600) || (error.killed ? 'timed out' : 'no output')}`,
              ),
            );
        },
      );
    });
  }

  /** Runs the commands under a heading of the manual. */
  follow(heading: string, edit = (script: string): string => script): Promise<string> {
    return this.shell(edit(documentedCommands(this.cluster.repository, heading)));
  }

  /** Reads a file that a command has written. */
  read(path: string): string {
    return readFileSync(join(this.#directory, path), 'utf8');
  }

  logOf({ namespace, name }: Release, ordinal: number): string {
    return readFileSync(join(this.cluster.logs, `${namespace}_${name}-${ordinal}.log`), 'utf8');
  }

  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    await until(what, async () => (await condition()) || pause(pollMs), stepMsMax);
  }

  async expectRefusal(command: Promise<unknown>, reason: string): Promise<void> {
    const outcome = await command.then(() => 'it succeeded', String);
    this.expect.holds(`expected the refusal "${reason}", but ${outcome}`, outcome.includes(reason));
  }

  /** Records the longest gap since the previous measurement, which must not exceed one second. */
  measure(load: Load, during: string): Promise<void> {
    return this.#record(load, `longest gap ${during}`, { max: gapMsMax });
  }

  /** For a step that takes the quorum away on purpose. */
  measureOutage(load: Load, during: string): Promise<void> {
    return this.#record(load, `intended outage ${during}`, {});
  }

  /** For a time that has no limit. */
  record(name: string, ms: number): void {
    this.#figures.push({ name, value: ms, unit: 'ms' });
  }

  async #record(load: Load, name: string, limit: Pick<Figure, 'max'>): Promise<void> {
    const { ms, began, starvedMs } = await load.longestGap();
    this.#figures.push({ name, value: ms, unit: 'ms', ...limit });
    const cause = `from ${began.toISOString()}; a process waited ${show(starvedMs)} ms of it for a CPU`;
    this.cluster.say(
      `${this.#row.name}: ${name}: ${show(ms)} ms${ms > (limit.max ?? Infinity) / 2 ? ` (${cause})` : ''}`,
    );
  }

  /** Also a check: pods that wait for each other's quorum would outlast it. */
  async #uninstall(release: Release): Promise<void> {
    try {
      await release.helm(`uninstall ${release.name} --ignore-not-found`);
      await this.until(`the pods of ${release.name} to exit after helm uninstall`, () => release.pods().length === 0);
    } catch (error) {
      this.expect.problems.push((error as Error).message);
    }
  }
}
