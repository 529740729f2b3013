import { fileURLToPath } from 'node:url';
import { programPath } from '../lib/programs.ts';
import { onBothServers } from '../lib/scenario.ts';

for (const library of ['etcd3gw', 'aetcd']) {
  const row = { client: `Python ${library}`, scenario: 'uses keys, watches and locks', needs: [library] };
  onBothServers('etcd', row, async (sandbox, { endpoint }) => {
    const script = fileURLToPath(new URL(`${library}_scenario.py`, import.meta.url));
    await sandbox.run([programPath(library), script, endpoint]);
  });
}
