import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { skerryBin } from '../../../support/harness/cli.ts';
import type { ClusterOptions } from '../../../support/harness/cluster.ts';
import type { RegionNode } from '../../../support/harness/node.ts';
import { until } from '../../../support/harness/until.ts';
import { besideSources } from '../../lib/beside-sources.ts';
import { hungMs } from '../../lib/every-api/deployment.ts';
import type { Sample } from './verdict.ts';

interface Heap {
  readonly dataBytes: number;
  readonly codeBytes: number;
  readonly bufferBytes: number;
}

/** Measures the resources of nodes that were started with {@link Sampler.options}. */
export class Sampler {
  readonly #heaps = new Map<string, Heap>();

  readonly options: ClusterOptions = {
    bin: skerryBin,
    nodeArgs: ['--expose-gc', '--import', besideSources('../age/churn/heap-probe.mjs')],
    onMessage: (node, message) => {
      const { heap } = message as { readonly heap?: Heap };
      if (heap !== undefined) this.#heaps.set(node, heap);
    },
  };

  async sample(node: RegionNode): Promise<Sample> {
    const { name, pid, dataFolder } = node;
    if (pid === null) throw new Error(`${name} is not running`);
    this.#heaps.delete(name);
    process.kill(pid, 'SIGUSR2');
    const heap = await until(`${name} to report its heap`, () => this.#heaps.get(name), hungMs);
    return {
      heap: heap.dataBytes,
      code: heap.codeBytes,
      buffers: heap.bufferBytes,
      descriptors: readdirSync(`/proc/${pid}/fd`).length,
      disk: directoryBytes(dataFolder),
      records: await node.metric('skerry_storage_records'),
    };
  }
}

function directoryBytes(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((path) => statSync(join(directory, path), { throwIfNoEntry: false })?.size ?? 0)
    .reduce((sum, bytes) => sum + bytes, 0);
}
