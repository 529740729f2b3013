import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/*
 * All these ports are below 32768. From there on, the system assigns ports to outgoing connections, which could take the
 * port of a node that is down.
 */
const portMin = 11_000;
const portMax = 18_000;
const basePortMax = 32_000;
/** A dev cluster's regions are 100 ports apart, and the first starts 100 above the base port. */
const basePortSpan = 400;
const blockSize = 100;

/** What is left of the block that this process holds. */
const left: number[] = [];

/**
 * Ports of loopback on which nobody listens, for servers that must come back at the same ones. None is given out twice,
 * nor by two processes that run at once: each takes from a block of its own.
 */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    if (left.length === 0) left.push(...(await holdBlock()));
    const port = left.shift();
    if (port !== undefined && (await isFree(port))) ports.push(port);
  }
  return ports;
}

/** A `--base-port` for a dev cluster of up to three regions, reserved until this process exits. */
export async function freeBasePort(): Promise<number> {
  for (let base = portMax; base <= basePortMax; base += basePortSpan) {
    const last = base + basePortSpan - 1;
    const reservation = await listen(last);
    if (reservation === null) continue;
    reservation.unref();
    let port = base;
    while (port < last && (await isFree(port))) port++;
    if (port === last) return base;
  }
  throw new Error(`no range of ${basePortSpan} free ports between ${portMax} and ${basePortMax}`);
}

/** A process reserves a block by listening on its first port until the process exits. */
async function holdBlock(): Promise<number[]> {
  for (;;) {
    const first = portMin + blockSize * Math.floor((Math.random() * (portMax - portMin)) / blockSize);
    const holder = await listen(first);
    if (holder === null) continue;
    holder.unref();
    return Array.from({ length: blockSize - 1 }, (_, i) => first + 1 + i);
  }
}

async function isFree(port: number): Promise<boolean> {
  const server = await listen(port);
  if (server === null) return false;
  server.close();
  await once(server, 'close');
  return true;
}

/** null: somebody listens there. */
async function listen(port: number): Promise<Server | null> {
  const server = createServer();
  server.listen({ port, host: '127.0.0.1', exclusive: true });
  try {
    await once(server, 'listening');
    return server;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return null;
    throw error;
  }
}
