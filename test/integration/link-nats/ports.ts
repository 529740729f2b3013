// Checks that the ports of a NATS server admit only callers with a certificate and that port's password.
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { expect } from 'vitest';
import type { NatsTls } from '../../../packages/store/link-nats/src/server-address.ts';

export interface NatsPort {
  readonly kind: 'client' | 'route' | 'gateway' | 'leaf';
  readonly host: string;
  readonly port: number;
  /** The name of the server's NATS cluster, which a route must know. */
  readonly cluster?: string;
}

export interface Login {
  readonly user: string;
  readonly pass: string;
}

interface Caller {
  /** Null does not start TLS. */
  readonly tls: Partial<NatsTls> | null;
  readonly login: Login | null;
}

/** Connects, and waits until the port expects the handshake. Only clients and leaf nodes get a greeting first. */
export async function dial({ kind, host, port }: Omit<NatsPort, 'cluster'>): Promise<Socket> {
  const socket = connect(port, host);
  await once(socket, kind === 'client' || kind === 'leaf' ? 'data' : 'connect');
  return socket;
}

/** Logs in, sends `commands` and a ping, and returns all that the server sends until it responds or closes the connection. */
export async function converse(
  { kind, host, port, cluster }: NatsPort,
  { tls, login }: Caller,
  commands = '',
): Promise<string> {
  let socket = await dial({ kind, host, port });
  if (tls !== null) socket = connectTls({ socket, host, ...tls });
  const identity = { client: {}, leaf: {}, route: { cluster }, gateway: { gateway: 'visitor' } }[kind];
  socket.write(
    `CONNECT ${JSON.stringify({ verbose: false, name: 'visitor', ...identity, ...login })}\r\n${commands}PING\r\n`,
  );
  let received = '';
  socket.on('data', (data) => {
    received += String(data);
    if (received.includes('PONG\r\n')) socket.destroy();
  });
  socket.on('error', () => {});
  await new Promise((resolve) => socket.once('close', resolve));
  return received;
}

/** `others` are the logins of the server's other ports. The admitted caller shows that the refused ones speak the protocol. */
export async function expectGuarded(
  port: NatsPort,
  tls: NatsTls,
  [login, ...others]: readonly [Login, ...Login[]],
): Promise<void> {
  const wrong = [null, { ...login, pass: '' }, ...others, ...others.map(({ pass }) => ({ ...login, pass }))];
  const callers: Record<string, Caller> = {
    'without TLS': { tls: null, login },
    'without a certificate': { tls: { ca: tls.ca }, login },
    ...Object.fromEntries(wrong.map((other) => [`with the login ${JSON.stringify(other)}`, { tls, login: other }])),
    'with both': { tls, login },
  };
  const admitted = [];
  for (const [name, caller] of Object.entries(callers))
    if ((await converse(port, caller)).includes('PONG\r\n')) admitted.push(name);
  expect(admitted, `the callers that the ${port.kind} port of ${port.host} admits`).toEqual(['with both']);
}
