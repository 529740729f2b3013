import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import type { Client } from '@skerry/client';
import type { Region } from '../../../support/harness/region.ts';
import { Line } from '../../../support/line.ts';
import type { Datacenters } from '../../lib/datacenters.ts';
import { timed, within } from '../../lib/expect.ts';
import { report, type Figure, type Report } from '../../lib/scenario.ts';

export const roundTripMs = 80;
const allowanceMs = 10;
const concurrentCalls = 500;
/** Without sharing, each call would send one request to each of the two other regions. */
const requestsMax = concurrentCalls / 2;
const majority = { regions: 'majority' } as const;

/** The cost of `regions: 'majority'` on an otherwise idle cluster. */
export async function measureLatency(datacenters: Datacenters, short: boolean): Promise<Report> {
  const region = datacenters.cluster.region(0);
  const db = await datacenters.client(region);
  await within('the warm-up', 60_000, warmUp(await datacenters.client(region), short ? 500 : 8_000));
  const { trip, commit, write, read } = await within('the calls', 120_000, sequentialMedians(db, short ? 5 : 51));
  const budget = Math.round(10 * (trip + 2 * commit + allowanceMs)) / 10;
  const figures: Figure[] = [
    { name: 'round trip, median', value: trip, unit: 'ms' },
    { name: 'local commit, median', value: commit, unit: 'ms' },
    { name: 'majority write, median', value: write, unit: 'ms', max: budget },
    { name: 'majority read, median', value: read, unit: 'ms', max: budget },
  ];
  const violations = Math.min(write, read) < roundTripMs ? ['a majority call took less than one round trip'] : [];
  const calls = { writes: (key: string) => db.set(key, 'v', majority), reads: (key: string) => db.get(key, majority) };
  for (const [name, call] of Object.entries(calls)) {
    const before = await positionRequests(region);
    const keys = Array.from({ length: concurrentCalls }, (_, index) => `concurrent/${index}`);
    const { ms } = await timed(() =>
      within(`the concurrent ${name}`, 60_000, Promise.all(keys.map<Promise<unknown>>(call))),
    );
    const requests = (await positionRequests(region)) - before;
    const what = `${concurrentCalls} concurrent majority ${name}`;
    figures.push(
      { name: what, value: ms, unit: 'ms' },
      { name: `${what}, requests sent`, value: requests, unit: 'count' },
    );
    if (requests === 0 || requests > requestsMax)
      violations.push(`${what} sent ${requests} requests to other regions, not 1 to ${requestsMax}`);
  }
  return report(figures, violations);
}

/** Makes the nodes compile their code and open the NATS streams. It needs its own client, because a busy one connects to the leaders. */
async function warmUp(db: Client, durationMs: number): Promise<void> {
  const endMs = performance.now() + durationMs;
  const loop = async (key: string): Promise<void> => {
    while (performance.now() < endMs) {
      await db.set(key, 'v');
      await db.set(key, 'v', majority);
      await db.get(key, majority);
    }
  };
  await Promise.all(Array.from({ length: 32 }, (_, index) => loop(`warm-up/${index}`)));
  await db.close();
}

type Medians = Record<'trip' | 'commit' | 'write' | 'read', number>;

/** The four measurements take turns, so that other load on the machine affects them alike. */
async function sequentialMedians(db: Client, rounds: number): Promise<Medians> {
  const echo = await startEcho();
  const samples: Medians[] = [];
  try {
    for (let round = 0; round < rounds; round++) {
      const key = `sequential/${round}`;
      const commit = (await timed(() => db.set(`${key}/plain`, 'v'))).ms;
      const trip = (await timed(echo.ping)).ms;
      const write = (await timed(() => db.set(key, 'v', majority))).ms;
      const read = (await timed(() => db.get(key, majority))).ms;
      samples.push({ trip, commit, write, read });
    }
  } finally {
    await echo.close();
  }
  const median = (name: keyof Medians): number =>
    samples.map((sample) => sample[name]).sort((a, b) => a - b)[rounds >> 1] ?? Number.NaN;
  return { trip: median('trip'), commit: median('commit'), write: median('write'), read: median('read') };
}

/** An echo server behind a link like those between the regions. */
async function startEcho(): Promise<{ readonly ping: () => Promise<unknown>; readonly close: () => Promise<void> }> {
  const server = createServer({ noDelay: true }, (socket) => socket.on('error', () => {}).pipe(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const line = await Line.to(`tcp://127.0.0.1:${(server.address() as AddressInfo).port}`, { roundTripMs });
  const socket = connect({ port: line.port, host: '127.0.0.1', noDelay: true });
  const ping = (): Promise<unknown> => {
    socket.write('.');
    return once(socket, 'data');
  };
  // The first ping includes the TCP handshake.
  await ping();
  const close = async (): Promise<void> => {
    socket.destroy();
    server.close();
    await line.close();
  };
  return { ping, close };
}

async function positionRequests({ nodes }: Region): Promise<number> {
  const counts = await Promise.all(nodes.map((node) => node.metric('skerry_region_position_requests_total')));
  return counts.reduce((sum, count) => sum + count, 0);
}
