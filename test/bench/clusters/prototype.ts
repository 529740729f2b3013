import { execFile, fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freeBasePort } from '../../lib/ports.ts';
import type { SystemUnderTest } from './cluster.ts';

/** The prototype's optional costs that Skerry also pays in a single region. */
const features = 'lmdb,digest,session,feed';

/**
 * A minimal replicated store in Node, kept outside this repository in `directory`. It has no elections, recovery, access
 * rules or value types, so it shows an upper limit for Skerry.
 */
export function prototypeSystem(directory: string): SystemUnderTest {
  return {
    id: 'prototype',
    label: 'Prototype',
    version: '(full)',
    durability: 'synced on a majority',
    settings: `a minimal store in Node without elections or recovery, with ${features.replaceAll(',', ', ')}`,
    start: async ({ nodes: count, folder }) => {
      if (count !== 3) throw new Error(`the prototype runs on 3 nodes, not ${count}`);
      // The directory may be read-only, so the prototype runs from a copy.
      for (const file of ['package.json', 'node.mjs', 'client.mjs'])
        writeFileSync(join(folder, file), readFileSync(join(directory, file)));
      await promisify(execFile)('npm', ['install', '--no-audit', '--no-fund'], { cwd: folder, timeout: 120_000 });
      const port = await freeBasePort();
      const nodes = ['0', '1', '2'].map((id) =>
        fork(join(folder, 'node.mjs'), [id, String(port), join(folder, id), features], { execArgv: [] }),
      );
      const exits = nodes.map((node) => once(node, 'exit'));
      const stop = async (): Promise<void> => {
        for (const node of nodes) node.kill('SIGKILL');
        await Promise.all(exits);
      };
      try {
        await Promise.race([
          ...nodes.map((node) => once(node, 'message', { signal: AbortSignal.timeout(20_000) })),
          ...exits.map(async (exit) => Promise.reject(new Error(`a node exited with code ${(await exit)[0]}`))),
        ]);
      } catch (error) {
        await stop();
        throw new Error(`the prototype did not start: ${(error as Error).message}`, { cause: error });
      }
      return {
        target: { client: 'prototype', library: join(folder, 'client.mjs'), endpoints: [`ws://127.0.0.1:${port}`] },
        processIds: () => nodes.map(({ pid }) => pid ?? 0),
        fillPace: { batch: 100, inFlight: 8 },
        stop,
      };
    },
  };
}
