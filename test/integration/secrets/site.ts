import { mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { startAgent, startCli } from '../../support/harness/cli.ts';
import { Cluster, type ClusterOptions } from '../../support/harness/cluster.ts';
import type { Program } from '../../support/harness/program.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { Checkout } from '../cli/repository-checkout.ts';

export type Files = Readonly<Record<string, string | Uint8Array>>;

export interface Instance {
  readonly name: string;
  /** The agent's working, home and temporary directory. Its files are in `files`. */
  readonly root: string;
  readonly agent: Program;
}

const manifest = `prune: true
rollout: { stages: [1, 100%], bake: 200ms, untested: warn }
targets: [{ prefix: '{service}/', from: 'services/{service}/' }]
`;

/** A cluster, agents, and a git repository whose directory `services/NAME` is the prefix `NAME/`. */
export class Site {
  readonly root: string = createTestDirectory('secrets');
  readonly cluster: Cluster;
  readonly checkout: Checkout = new Checkout(join(this.root, 'repository'));
  readonly instances: Instance[] = [];
  /** All that the commands have printed. */
  readonly outputs: string[] = [];

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  static async start(options: ClusterOptions): Promise<Site> {
    const site = new Site(await Cluster.start(options));
    site.checkout.write('skerry.yaml', manifest);
    await site.checkout.commitFirst();
    return site;
  }

  /** The paths are relative to `services`. */
  async commit(subject: string, files: Files): Promise<void> {
    for (const [name, content] of Object.entries(files)) {
      const path = join(this.checkout.directory, 'services', name);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, content);
    }
    await this.checkout.commit(subject);
  }

  /** Runs `skerry` in the checkout against the first region, and returns all that it printed. Throws for another exit code. */
  async run(line: string, expected = 0): Promise<string> {
    const options = { cwd: this.checkout.directory, env: { SKERRY_ENDPOINTS: this.#endpointOf(0) }, input: '' };
    const program = startCli(line.split(' '), options);
    const { code, stdout, stderr } = await program.ended;
    if (code !== expected) throw new Error(`exit code ${code} instead of ${expected}\n${program.describe()}`);
    this.outputs.push(stdout + stderr);
    return stdout + stderr;
  }

  /** Starts an agent in the region with this index, and waits until it is healthy. */
  async addInstance(name: string, flags: readonly string[], region = 0, variables = {}): Promise<Instance> {
    const root = join(this.root, name);
    mkdirSync(root);
    const usual = ['--instance', name, '--dir', 'files', '--layout', 'volume'];
    const env = { SKERRY_ENDPOINTS: this.#endpointOf(region), TMPDIR: root, ...variables };
    const instance = { name, root, agent: startAgent([...usual, ...flags], { cwd: root, env }) };
    this.instances.push(instance);
    await instance.agent.prints(': healthy');
    return instance;
  }

  async stop(): Promise<void> {
    await Promise.all([this.cluster.stop(), ...this.instances.map(({ agent }) => agent.kill())]);
    this.cluster.remove();
    removeTestDirectory(this.root);
  }

  #endpointOf(region: number): string {
    return this.cluster.region(region).nodes[0]?.clientUrl ?? '';
  }
}

export function runningVersion({ root }: Instance): string {
  return realpathSync(join(root, 'files', '..data'));
}

export function runningFiles(instance: Instance): Record<string, string> {
  const directory = runningVersion(instance);
  return Object.fromEntries(readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'utf8')]));
}
