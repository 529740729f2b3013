import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import type { RegionNode } from '../../support/harness/node.ts';
import { withRegion, type Region } from '../../support/harness/region.ts';
import { inParallel } from '../lib/in-parallel.ts';
import { keyOf } from '../lib/many-keys.ts';
import { MemoryLimit } from '../../support/memory-limit.ts';
import { memoryMiB } from '../lib/memory.ts';
import { report, type Report, type Scenario, type ScenarioContext } from '../lib/scenario.ts';

const mebibyte = 1_024 * 1_024;
const limitMiB = 384;
/** Two pages with what the store adds. */
const valueBytes = 7_680;
const hotCount = 100;
const readCount = 5_000;

/** Fault F14. Trials: how many times its memory the node gets in data. */
export const beyondMemory: Scenario = {
  name: 'beyond-memory',
  summary: `a node with ${limitMiB} MiB of memory gets several times that in data, is killed, and is read; hot keys need no disk`,
  trials: 4,
  run: async (context) => {
    const limit = MemoryLimit.create(limitMiB * mebibyte);
    if (limit === null) return { figures: [], violations: [], skipped: 'there are no control groups of memory (root)' };
    try {
      // The scrubber would read from the disk, too.
      const options = { nodes: 1, runner: () => limit.runner, settings: { scrubIntervalMs: 0 } };
      return await withRegion(options, (region) => run(region, context));
    } finally {
      limit.remove();
    }
  },
};

async function run(region: Region, { trials, say }: ScenarioContext): Promise<Report> {
  const node = region.nodes[0] as RegionNode;
  const count = Math.ceil((trials * limitMiB * mebibyte) / valueBytes);
  // A client waits for ever for a node that the system has killed.
  const orDeath = <T>(work: Promise<T>): Promise<T> =>
    Promise.race([work, node.ended.then(() => Promise.reject(new Error(node.crash ?? 'the node has ended')))]);
  const db = await region.client();
  let ownMiB = 0;
  const fillStartMs = performance.now();
  await orDeath(
    inParallel({ count, open: 64 }, async (index) => {
      if (index % 1_000 === 0) ownMiB = Math.max(ownMiB, memoryMiB(node));
      if (index % 50_000 === 0) say(`keys set: ${index} of ${count}`);
      await db.set(keyOf(index), valueOf(index));
    }),
  );
  const fillSeconds = (performance.now() - fillStartMs) / 1_000;
  await node.kill();
  const startMs = performance.now();
  node.start();
  await region.ready();
  const readyMs = performance.now() - startMs;

  const wrong: string[] = [];
  const read = (indexOf: (turn: number) => number): Promise<Reads> => orDeath(readMany({ db, node, wrong }, indexOf));
  const hotIndex = (turn: number): number => Math.floor(((turn % hotCount) * count) / hotCount);
  const cold = await read((turn) => (turn * 99_991) % count);
  await read(hotIndex);
  const hot = await read(hotIndex);
  if (cold.diskBytes < valueBytes / 2) wrong.push('cold keys did not come from the disk: the limit does not hold');
  return report(
    [
      { name: 'database', value: statSync(join(node.dataFolder, 'data.mdb')).size / mebibyte, unit: 'MiB' },
      { name: 'keys set', value: count / fillSeconds, unit: 'per second' },
      { name: 'all memory but mapped files, most', value: ownMiB, unit: 'MiB' },
      { name: 'ready after a kill', value: readyMs, unit: 'ms' },
      { name: 'cold keys read', value: cold.perSecond, unit: 'per second' },
      { name: 'from the disk for a cold key', value: cold.diskBytes, unit: 'bytes', max: 4 * valueBytes },
      { name: 'hot keys read', value: hot.perSecond, unit: 'per second' },
      { name: 'from the disk for a hot key', value: hot.diskBytes, unit: 'bytes', max: 100 },
    ],
    wrong.slice(0, 5),
  );
}

interface Reads {
  readonly perSecond: number;
  /** What the process read from the disk meanwhile, for each of them. */
  readonly diskBytes: number;
}

async function readMany(
  { db, node, wrong }: { readonly db: Client; readonly node: RegionNode; readonly wrong: string[] },
  indexOf: (turn: number) => number,
): Promise<Reads> {
  const bytesRead = (): number => Number(/^read_bytes: (\d+)/m.exec(readFileSync(`/proc/${node.pid}/io`, 'utf8'))?.[1]);
  const before = { bytes: bytesRead(), atMs: performance.now() };
  await inParallel({ count: readCount, open: 16 }, async (turn) => {
    const index = indexOf(turn);
    const { value } = await db.get(keyOf(index), { as: 'bytes' });
    if (value === null || !valueOf(index).equals(value)) wrong.push(`${keyOf(index)} is not what was set`);
  });
  return {
    perSecond: (1_000 * readCount) / (performance.now() - before.atMs),
    diskBytes: (bytesRead() - before.bytes) / readCount,
  };
}

/** Bytes that no compressor makes fewer. */
function valueOf(index: number): Buffer {
  return createHash('shake128', { outputLength: valueBytes }).update(String(index)).digest();
}
