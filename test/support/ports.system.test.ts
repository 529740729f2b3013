import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, it, vi } from 'vitest';
import { freePorts } from './ports.ts';

it('freePorts never returns a port twice, or a port that is in use', async () => {
  const [first = 0] = await freePorts(1);
  const server = createServer().listen(first + 1, '127.0.0.1');
  await once(server, 'listening');
  const ports = [first, ...(await freePorts(250))];
  server.close();
  expect(new Set(ports).size).toBe(251);
  expect(ports).not.toContain(first + 1);
});

it('freePorts gives different ports to two processes', async () => {
  const ports = new Set<number>();
  for (let process = 0; process < 30; process++) {
    vi.resetModules();
    const { freePorts } = await import('./ports.ts');
    for (const port of await freePorts(20)) ports.add(port);
  }
  expect(ports.size).toBe(600);
});
