import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { onBothServers } from '../lib/scenario.ts';

// Each library runs in its own process. Under vitest's export conditions, etcd3 rounds 64-bit lease IDs.
for (const [library, protocol] of [
  ['etcd3', 'etcd'],
  ['consul', 'consul'],
] as const) {
  const { version } = createRequire(import.meta.url)(`${library}/package.json`) as { version: string };
  const row = { client: `Node ${library}`, version, scenario: 'uses keys, watches and locks', needs: [] };
  onBothServers(protocol, row, async (sandbox, { endpoints }) => {
    const script = fileURLToPath(new URL(`${library}-scenario.mjs`, import.meta.url));
    await sandbox.run([process.execPath, script, ...endpoints]);
  });
}
