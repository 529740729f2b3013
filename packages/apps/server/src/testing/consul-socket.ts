import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import type { RunningServer } from '../server.ts';

/** Connects to a node's Consul port until the test ends. */
export async function rawConnection(to: RunningServer): Promise<Socket> {
  const socket = connect(Number(new URL(to.consulUrl ?? '').port), '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  await once(socket, 'connect');
  return socket;
}
