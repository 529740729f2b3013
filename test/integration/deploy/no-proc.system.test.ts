import { spawnSync } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startNodeProgram } from '../../support/harness/node.ts';
import type { Program } from '../../support/harness/program.ts';
import { singleNode } from '../../support/harness/settings.ts';

/** Like a container, these namespaces give the first process the id 1 at every start. */
const isolated = ['unshare', '--mount', '--pid', '--kill-child', 'sh', '-c'] as const;
const hideProc = 'mount -t tmpfs none /proc';
const canIsolate = spawnSync(isolated[0], [...isolated.slice(1), hideProc]).status === 0;

function startNode(directory: string, script = 'exec "$@"'): Program {
  const wrapper = [...isolated, `${hideProc} && ${script}`, 'sh'];
  return killedAtEnd(startNodeProgram([], { wrapper, env: singleNode(directory) }));
}

describe.skipIf(!canIsolate)('without /proc (skipped without root)', () => {
  test('a node is refused while another runs, and starts after a crash although the process id is in use', async () => {
    const directory = temporaryDirectory();
    const first = startNode(directory);
    await first.prints('node started');
    await startNode(directory).prints('is in use by');
    await first.kill();

    const samePid = startNode(directory);
    await samePid.prints('node started');
    await samePid.kill();

    // The shell keeps the id 1, which the stale lock names.
    await startNode(directory, '"$@"; exit').prints('node started');
    expect(readdirSync(join(directory, 'north')).filter((name) => name.startsWith('LOCK.'))).toHaveLength(1);
  });

  test('a lock file of version 0.2 is stale if it has the process ID of the new node, and otherwise the error names the remedy', async () => {
    const directory = temporaryDirectory();
    const lock = join(directory, 'north', 'LOCK');
    const first = startNode(directory);
    await first.prints('node started');
    await first.kill();
    writeFileSync(lock, JSON.stringify({ pid: 1, boot: '', started: '' }));
    await startNode(directory, '"$@"; exit').prints(`If that process is not a Skerry node, delete ${lock}`);
    await startNode(directory).prints('node started');
  });
});
