import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { freePorts } from '../../support/ports.ts';
import { programPath } from '../lib/programs.ts';
import { onBothServers, type Sandbox } from '../lib/scenario.ts';

/** Starts an HTTP server that responds with its name, and resolves to its URL. */
async function startBackend(sandbox: Sandbox, name: string): Promise<string> {
  const server = createServer((_, response) => response.end(name)).listen(0, '127.0.0.1');
  sandbox.defer(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const writers = {
  etcd: { program: 'etcdctl', put: ['put'], deletePrefix: ['del', '--prefix'], variable: 'ETCDCTL_ENDPOINTS' },
  consul: {
    program: 'consul',
    put: ['kv', 'put'],
    deletePrefix: ['kv', 'delete', '-recurse'],
    variable: 'CONSUL_HTTP_ADDR',
  },
};

for (const protocol of ['etcd', 'consul'] as const) {
  const { program, put, deletePrefix, variable } = writers[protocol];
  const row = {
    client: 'Traefik',
    scenario: `adds, changes and removes a route (${protocol} API)`,
    needs: ['traefik', program],
  };
  onBothServers(protocol, row, async (sandbox, { endpoint }) => {
    const write = (...args: string[]): Promise<string> =>
      sandbox.run([programPath(program), ...args], { env: { [variable]: endpoint } });
    const serverKey = 'traefik/http/services/app/loadbalancer/servers/0/url';
    await write(...put, serverKey, await startBackend(sandbox, 'blue'));
    await write(...put, 'traefik/http/routers/app/service', 'app');
    await write(...put, 'traefik/http/routers/app/rule', 'PathPrefix(`/`)');

    const [port] = await freePorts(1);
    const traefik = sandbox.start([
      programPath('traefik'),
      '--global.checkNewVersion=false',
      '--global.sendAnonymousUsage=false',
      `--entryPoints.web.address=127.0.0.1:${port}`,
      `--providers.${protocol}.endpoints=${endpoint}`,
      '--providers.providersThrottleDuration=100ms',
    ]);
    const get = (): Promise<string | null> =>
      fetch(`http://127.0.0.1:${port}/`).then(
        (response) => response.text(),
        () => null,
      );
    const responds = (body: string): Promise<boolean> =>
      traefik.until(`the response "${body}"`, async () => (await get()) === body);

    await responds('blue');
    await write(...put, serverKey, await startBackend(sandbox, 'green'));
    await responds('green');
    await write(...deletePrefix, 'traefik/http/routers/');
    await responds('404 page not found\n');
  });
}
