import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { ErrorNode } from '../errors/node.ts';

const run = promisify(execFile);
const scripts = fileURLToPath(new URL('../../scenarios/http/http-clients/', import.meta.url));

/** Those that are there without an installation; `npm run faults -- http-clients` has ten. */
describe('an HTTP client writes, reads, swaps and deletes keys', () => {
  let node: ErrorNode;
  let folder: string;
  beforeAll(async () => {
    node = await ErrorNode.start();
    folder = createTestDirectory('http');
  });
  afterAll(async () => {
    await node.stop();
    removeTestDirectory(folder);
  });

  test('fetch', async () => {
    await run(process.execPath, [join(scripts, 'fetch.mjs'), node.httpUrl]);
  });

  test.skipIf(spawnSync('curl', ['--version']).status !== 0)('curl (skipped without curl)', async () => {
    await run('sh', [join(scripts, 'curl.sh'), node.httpUrl], { cwd: folder });
  });
});
