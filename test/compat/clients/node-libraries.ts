import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { compatTest, type onRealServer, type Row } from '../lib/scenario.ts';
import type { Skerry } from '../lib/skerry.ts';

const libraries = [
  ['etcd3', 'etcd'],
  ['consul', 'consul'],
] as const;

function rowOf(library: string, scenario: string): Row {
  const { version } = createRequire(import.meta.url)(`${library}/package.json`) as { version: string };
  return { client: `Node ${library}`, version, scenario, needs: [] };
}

/** Each library runs in its own process. Under vitest's export conditions, etcd3 rounds 64-bit lease IDs. */
function commandOf(script: string, args: readonly string[]): string[] {
  return [process.execPath, fileURLToPath(new URL(script, import.meta.url)), ...args];
}

/** Declares the scenarios of the npm packages `etcd3` and `consul` against one kind of server. */
export function testNodeLibraries(onServer: typeof onRealServer): void {
  for (const [library, protocol] of libraries) {
    onServer(protocol, rowOf(library, 'uses keys, watches and locks'), async (sandbox, { endpoints }) => {
      await sandbox.run(commandOf(`${library}-scenario.mjs`, endpoints));
    });
  }
}

/** Declares the scenarios in which those packages observe a key with a deadline, which only Skerry has. */
export function testExpiryInNodeLibraries(running: () => Skerry): void {
  for (const [library, protocol] of libraries) {
    compatTest(rowOf(library, 'sees an expiry as a delete'), 'skerry', async (sandbox) => {
      const region = running().region();
      await region.finalized();
      const follower = region.others(await region.leader())[0]!;
      const addresses = [running().endpointOf(protocol, follower), follower.clientUrl.replace('ws', 'http')];
      await sandbox.run(commandOf(`${library}-expiry.mjs`, addresses));
    });
  }
}
