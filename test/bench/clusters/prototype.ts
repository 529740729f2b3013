import { fork } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { freeBasePort } from '../../lib/ports.ts';
import { repositoryRoot } from '../lib/programs.ts';
import type { SystemUnderTest } from './cluster.ts';

/** The prototype's optional costs that Skerry also pays in a single region. */
const features = 'lmdb,digest,session,feed';
/** The prototype's libraries, and the packages that have them installed. */
const libraryUsers = { ws: 'sockets', lmdb: 'storage-lmdb' };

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
      // It runs from a temporary copy, where its imports resolve to the same ws and lmdb that Skerry uses.
      for (const file of ['node.mjs', 'client.mjs']) copyFileSync(join(directory, file), join(folder, file));
      mkdirSync(join(folder, 'node_modules'));
      for (const [name, user] of Object.entries(libraryUsers))
        symlinkSync(join(repositoryRoot, 'packages', user, 'node_modules', name), join(folder, 'node_modules', name));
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
        await Promise.race(nodes.map((node) => once(node, 'message', { signal: AbortSignal.timeout(20_000) })));
      } catch (error) {
        await stop();
        throw new Error('the prototype did not start', { cause: error });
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
