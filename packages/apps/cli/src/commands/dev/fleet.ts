import { CliError, exitCode } from '@skerry/processes';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { planDevCluster, addableNodes, type DevNode, type DevOptions, type DevRegion } from './layout.ts';

/** This file is in the data directory of a dev cluster. */
const fileName = 'added-nodes.json';

/** The nodes of a dev cluster: its initial nodes, and the nodes added in this run or an earlier one. */
export class Fleet {
  readonly #options: DevOptions;
  #added: readonly string[];
  #regions: readonly DevRegion[];

  constructor(options: DevOptions) {
    this.#options = options;
    this.#added = readAdded(options.dataDir);
    this.#regions = planDevCluster(options, this.#added);
  }

  get regions(): readonly DevRegion[] {
    return this.#regions;
  }

  /** Plans the next node of a region. It is not part of the fleet until {@link add}. */
  next(region: string): DevNode {
    const found = this.#regions.find(({ name }) => name === region);
    if (found === undefined) {
      const names = this.#regions.map(({ name }) => name).join(', ');
      throw new CliError(`unknown region ${region}; the regions are ${names}`, exitCode.refused);
    }
    const [node] = addableNodes(found, this.#options);
    if (node === undefined)
      throw new CliError(`${region} already has ${found.nodes.length} nodes, which is the maximum`, exitCode.refused);
    return node;
  }

  add({ name }: DevNode): void {
    this.#change([...this.#added, name]);
  }

  /** Returns an added node. Throws for an initial node, because initial nodes start with every run. */
  requireAdded(name: string): DevNode {
    const node = this.#regions.flatMap(({ nodes }) => nodes).find((each) => each.name === name);
    if (node === undefined) throw new CliError(`unknown node ${name}`, exitCode.refused);
    if (node.isAdded === true) return node;
    throw new CliError(
      `${name} is one of the cluster's initial nodes; only added nodes can be removed`,
      exitCode.refused,
    );
  }

  /**
   * Keeps the node's data directory. Its peers identify the node by that directory, and would treat a new one as a lost
   * disk.
   */
  remove({ name }: DevNode): void {
    this.#change(this.#added.filter((other) => other !== name));
  }

  #change(added: readonly string[]): void {
    this.#added = added;
    this.#regions = planDevCluster(this.#options, added);
    writeAdded(this.#options.dataDir, added);
  }
}

/** Returns the names of the nodes that were added at run time and still have data. They start with the other nodes. */
function readAdded(dataDir: string): string[] {
  try {
    const names = JSON.parse(readFileSync(join(dataDir, fileName), 'utf8')) as unknown;
    if (!Array.isArray(names)) return [];
    return names.filter((name) => typeof name === 'string' && existsSync(join(dataDir, name)));
  } catch {
    return [];
  }
}

function writeAdded(dataDir: string, names: readonly string[]): void {
  writeFileSync(join(dataDir, fileName), `${JSON.stringify(names)}\n`, { mode: 0o600 });
}
