import { spawnSync } from 'node:child_process';
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startNodeProgram } from '../../support/harness/node.ts';
import type { Program } from '../../support/harness/program.ts';
import { singleNode } from '../../support/harness/settings.ts';

/** Like a container: the node is process 1, has its own network, and finds no other program. */
const container = ['--pid', '--net', '--mount-proc', '--kill-child', 'env', 'PATH=/nonexistent'];
const canIsolate = spawnSync('unshare', [...container, '/bin/true']).status === 0;

function startNode(directory: string, flags: readonly string[] = []): Program {
  return killedAtEnd(startNodeProgram(flags, { wrapper: ['unshare', ...container], env: singleNode(directory) }));
}

// Namespaces need root.
test.skipIf(!canIsolate)(
  'one container at a time holds a data directory, until it is killed or loses the directory (skipped without root)',
  async () => {
    const directory = temporaryDirectory();
    const first = startNode(directory);
    await first.prints('node started');
    await startNode(directory).prints('is in use by process 1 of another container or PID namespace. Stop it first');
    await first.kill();

    const next = startNode(directory);
    await next.prints('node started');
    // This node now holds only LMDB's lock.
    rmSync(join(directory, 'north', 'LOCK'));
    await startNode(directory, ['--compact']).prints('is in use by another process');
    renameSync(join(directory, 'north'), join(directory, 'moved'));
    await next.prints('the node has lost its data directory');
    expect((await next.ended).code).toBe(74);
  },
);
