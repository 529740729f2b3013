import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { freePorts } from '../../support/ports.ts';
import { programPath } from '../lib/programs.ts';
import { onBothServers } from '../lib/scenario.ts';

const row = { client: 'nginx', scenario: 'proxies 4,800 gRPC calls over reused connections', needs: ['nginx'] };

onBothServers('etcd', row, async (sandbox, { endpoint }) => {
  const { directory } = sandbox;
  const [port] = await freePorts(1);
  const temporaryPaths = ['client_body', 'proxy', 'fastcgi', 'scgi', 'uwsgi'].map(
    (name) => `${name}_temp_path ${directory}/${name};`,
  );
  const config = `
    daemon off;
    master_process off;
    # The default group does not exist on Debian. Without a master process, nginx does not switch the user.
    user root;
    pid ${directory}/nginx.pid;
    error_log stderr notice;
    events {}
    http {
      access_log off;
      ${temporaryPaths.join(' ')}
      upstream etcd { server ${endpoint}; keepalive 16; }
      server {
        listen 127.0.0.1:${port};
        http2 on;
        keepalive_requests 100000;
        location / { grpc_pass grpc://etcd; grpc_next_upstream off; }
      }
    }`;
  writeFileSync(join(directory, 'nginx.conf'), config);
  const nginx = sandbox.start([programPath('nginx'), '-e', 'stderr', '-c', join(directory, 'nginx.conf')]);
  await nginx.until('nginx to listen', () => existsSync(join(directory, 'nginx.pid')));

  const script = fileURLToPath(new URL('nginx-scenario.mjs', import.meta.url));
  expect(JSON.parse(await sandbox.run([process.execPath, script, `127.0.0.1:${port}`])), nginx.describe()).toEqual({});
});
