import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Line, type LineQuality } from './line.ts';

let server: Server;
let lines: Line[];
/** What the far end does with who comes. */
let greet: (socket: Socket) => void;

beforeEach(async () => {
  lines = [];
  greet = (socket) => socket.pipe(socket);
  server = createServer((socket) => {
    socket.on('error', () => {});
    greet(socket);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
});

afterEach(async () => {
  await Promise.all(lines.map((line) => line.close()));
  server.close();
});

async function lineOf(quality: LineQuality = {}): Promise<Line> {
  const line = await Line.to(`tcp://127.0.0.1:${(server.address() as AddressInfo).port}`, quality);
  lines.push(line);
  return line;
}

function dial(line: Line): Socket {
  const socket = connect(line.port, '127.0.0.1');
  socket.on('error', () => {});
  return socket;
}

/** Resolves to all that comes, when the other side has ended. */
async function allOf(socket: Socket): Promise<Buffer> {
  const pieces: Buffer[] = [];
  socket.on('data', (piece) => pieces.push(piece));
  await once(socket, 'end');
  return Buffer.concat(pieces);
}

/** Whether it ended by an error. */
const closeOf = (socket: Socket): Promise<boolean> => new Promise((resolve) => socket.once('close', resolve));

const numbered = (bytes: number): Buffer => Buffer.from(Uint32Array.from({ length: bytes / 4 }, (_, i) => i).buffer);

describe('a simulated network link', () => {
  it('forwards every byte in order in both directions, including the end of each stream', async () => {
    const line = await lineOf({ mbitPerSecond: 400, roundTripMs: 4, jitterMs: 5, lossPercent: 0.1 });
    const socket = dial(line);
    const sent = numbered(2_000_000);
    socket.end(sent);
    expect((await allOf(socket)).equals(sent)).toBe(true);
    expect(line.passed).toEqual({ there: sent.length, back: sent.length });
  });

  it('shares its bandwidth limit among all connections', async () => {
    greet = (socket) => void socket.resume().once('end', () => socket.end('thanks'));
    const line = await lineOf({ mbitPerSecond: 20, roundTripMs: 40 });
    const startMs = performance.now();
    const sockets = [dial(line), dial(line), dial(line)];
    for (const socket of sockets) socket.end(numbered(200_000));
    await Promise.all(sockets.map(allOf));
    // 4.8 Mbit, and two round trips: one to connect.
    expect(performance.now() - startMs).toBeGreaterThan(240 + 80);
  });

  it('does not delay a short message behind the megabytes of another connection', async () => {
    const line = await lineOf({ mbitPerSecond: 20 });
    const loud = dial(line);
    loud.write(Buffer.alloc(8_000_000));
    await once(loud, 'data');
    const quiet = dial(line);
    quiet.end('word');
    expect((await allOf(quiet)).toString()).toBe('word');
    expect(line.passed.back).toBeLessThan(4_000_000);
  });

  it('applies backpressure to a sender that exceeds its bandwidth', async () => {
    greet = (socket) => socket.pause();
    const line = await lineOf({ mbitPerSecond: 50 });
    const socket = dial(line);
    const taken = new Promise((resolve) => socket.write(Buffer.alloc(64_000_000), resolve));
    await line.close();
    // The write was never finished: what the line did not take stays with the sender.
    expect(await taken).toBeInstanceOf(Error);
  });

  it('forwards nothing while it is cut, and resumes when it is healed', async () => {
    const line = await lineOf();
    const socket = dial(line);
    socket.write('before');
    await once(socket, 'data');
    line.cut();
    socket.write(' meanwhile');
    const late = dial(line);
    late.end('late');
    await once(late, 'finish');
    expect(line.passed).toEqual({ there: 6, back: 6 });
    line.heal();
    const [meanwhile] = await once(socket, 'data');
    expect([String(meanwhile), (await allOf(late)).toString()]).toEqual([' meanwhile', 'late']);
  });

  it('propagates a connection reset to the other side', async () => {
    greet = (socket) => void socket.once('data', () => socket.resetAndDestroy());
    const socket = dial(await lineOf({ roundTripMs: 10 }));
    socket.write('hello');
    expect(await closeOf(socket)).toBe(true);
  });

  it('closes the connection if the target is not listening', async () => {
    const line = await Line.to('tcp://127.0.0.1:1');
    lines.push(line);
    expect(await closeOf(dial(line))).toBe(true);
  });

  it('returns the URL of its target with its own port', async () => {
    const line = await Line.to('nats://me:secret@127.0.0.1:4222/path');
    lines.push(line);
    expect(line.url).toBe(`nats://me:secret@127.0.0.1:${line.port}/path`);
  });
});
