import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startNodeProgram } from '../../support/harness/node.ts';

test('a node reloads its settings on SIGHUP, and keeps the previous settings if the file is invalid', async () => {
  const folder = temporaryDirectory();
  const file = join(folder, 'node.yaml');
  const settings = (more: string): void =>
    writeFileSync(
      file,
      `{ node: a, region: north, bootstrap: [a], clientPort: 0, peerPort: 0, adminPort: 0, dataFolder: ${join(folder, 'data')}, ${more} }\n`,
    );
  settings('logLevel: info');
  const node = killedAtEnd(startNodeProgram(['--config', file]));
  await node.prints('node started');
  const [, admin = ''] = /"adminUrl":"([^"]+)"/.exec(node.stdout) ?? [];
  const asks = async (): Promise<number> =>
    (await fetch(`${admin}/livez`, { headers: { origin: 'https://app.example' } })).status;

  expect(await asks()).toBe(400);
  settings('allowedOrigins: [https://app.example], partitions: 2');
  node.signal('SIGHUP');
  await node.prints('settings reloaded: allowedOrigins');
  await node.prints('require a restart: partitions');
  expect(await asks()).toBe(200);
  settings('allowedOrigins: [nonsense]');
  node.signal('SIGHUP');
  await node.prints('keeping the previous ones: invalid configuration: allowedOrigins');
  expect(await asks()).toBe(200);
  node.signal('SIGTERM');
  expect((await node.ended).code).toBe(0);
});
