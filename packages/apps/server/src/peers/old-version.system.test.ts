import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { nodeId, SeededRandom } from '@skerry/base';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { defaultPeerLimits } from '../config/limits.ts';
import { capturingLog, silentLog } from '../../../node/src/testing/logs.ts';
import { introduce, startMeshNode } from '../testing/mesh-harness.ts';
import { until } from '../testing/until.ts';
import type { PeerHello } from './handshake.ts';
import { BootstrapCheck } from './bootstrap-check.ts';

const detail = 'the node runs an early version: upgrade one release at a time, or stop all nodes and start them on 0.9';
const limits = { redialMsMin: 5, redialMsMax: 10 };

async function start() {
  const lines: string[] = [];
  const node = await startMeshNode('a', { log: capturingLog(lines), limits });
  onTestFinished(() => node.stop());
  const oldHello: PeerHello = { ...node.mesh.hello, node: nodeId('b'), process: 'ffffffffffffffff' };
  return { node, lines, oldHello };
}

/** Listens as the oldest release does, without the features header. `reasons` collects the close reasons that it receives. */
async function listenAsOldNode(hello: PeerHello): Promise<{ url: string; reasons: string[] }> {
  const reasons: string[] = [];
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  server.on('connection', (socket) => {
    socket.once('message', () => socket.send(JSON.stringify(hello)));
    socket.on('close', (_code, reason) => reasons.push(reason.toString()));
  });
  await once(server, 'listening');
  return { url: `ws://127.0.0.1:${(server.address() as AddressInfo).port}`, reasons };
}

test('an outdated node that dials in receives the full reason for its rejection each time, and is logged once', async () => {
  const { node, lines, oldHello } = await start();
  for (let attempt = 0; attempt < 3; attempt++) {
    const socket = new WebSocket(node.url);
    await once(socket, 'open');
    socket.send(JSON.stringify(oldHello));
    socket.once('message', () => socket.close());
    const [, reason] = (await once(socket, 'close')) as [number, Buffer];
    expect(reason.toString()).toBe(`PROTOCOL_VERSION: ${detail}`);
  }
  expect([node.events, lines]).toEqual([[], [expect.stringContaining(detail)]]);
});

test('an outdated node that is dialed receives the full reason for its rejection each time, and is logged once', async () => {
  const { node, lines, oldHello } = await start();
  const { url, reasons } = await listenAsOldNode(oldHello);
  introduce(node, { node: oldHello.node, url });
  await until('three attempts or a link', () => reasons.length >= 3 || node.events.length > 0);
  expect([...new Set(reasons)]).toEqual([`PROTOCOL_VERSION: ${detail}`]);
  expect([node.events, lines]).toEqual([[], [expect.stringMatching(/"peer":"b".*runs an early version/)]]);
  expect(node.mesh.versionRefusals()).toEqual([{ node: 'b', detail }]);
});

test('a node with an empty data directory does not form a region with an outdated node', async () => {
  const { node, oldHello } = await start();
  const { url } = await listenAsOldNode(oldHello);
  const told: string[] = [];
  const bootstrapCheck = new BootstrapCheck({
    own: node.mesh.hello,
    features: [],
    voters: [{ node: oldHello.node, peerUrl: url }],
    others: [],
    limits: defaultPeerLimits,
    random: new SeededRandom(1),
    log: silentLog(),
    isLost: false,
    events: {
      agreed: () => told.push('agreed'),
      lost: () => told.push('lost'),
      unknown: () => told.push('unknown'),
      waits: (whom) => told.push(...whom),
    },
  });
  onTestFinished(() => bootstrapCheck.stop());
  await until('a report', () => told.length > 0, 20_000);
  expect(told[0]).toContain(detail);
});
