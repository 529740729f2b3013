import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import type { onRealServer } from '../lib/scenario.ts';

/** Declares the scenarios of the npm packages `etcd3` and `consul` against one kind of server. */
export function testNodeLibraries(onServer: typeof onRealServer): void {
  for (const [library, protocol] of [
    ['etcd3', 'etcd'],
    ['consul', 'consul'],
  ] as const) {
    const { version } = createRequire(import.meta.url)(`${library}/package.json`) as { version: string };
    const row = { client: `Node ${library}`, version, scenario: 'uses keys, watches and locks', needs: [] };
    // Each library runs in its own process. Under vitest's export conditions, etcd3 rounds 64-bit lease IDs.
    onServer(protocol, row, async (sandbox, { endpoints }) => {
      const script = fileURLToPath(new URL(`${library}-scenario.mjs`, import.meta.url));
      await sandbox.run([process.execPath, script, ...endpoints]);
    });
  }
}
