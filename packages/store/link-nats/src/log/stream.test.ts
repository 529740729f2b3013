import { JetStreamApiError } from '@nats-io/jetstream';
import { expect, test } from 'vitest';
import { defaultNatsLinkLimits } from '../limits.ts';
import { ensureStream } from './stream.ts';

const mib = 1024 * 1024;
const refusal = (code: number) => new JetStreamApiError({ code: 500, err_code: code, description: 'refused' });

type Config = Record<string, unknown>;

/** A JetStream with one stream. `room` gives the free storage at each attempt to reserve some, and its last value stays. */
function jetStream(room: number[], info: object = {}) {
  const state = { config: {} as Config, warnings: [] as number[] };
  const store = (change: Config) => {
    const free = (room.length > 1 ? room.shift() : room[0]) ?? 0;
    if (Number(change['max_bytes']) > free) return Promise.reject(refusal(10047));
    state.config = { max_consumers: 100_000, ...state.config, ...change };
    return Promise.resolve(state);
  };
  const streams = {
    info: () => ('name' in state.config ? Promise.resolve(state) : Promise.reject(refusal(10059))),
    add: store,
    update: (_name: string, change: Config) => store(change),
  };
  const api = { connection: { info }, call: (request: (manager: object) => unknown) => request({ streams }) };
  const context = (streamBytesMax: number) => ({
    region: 'eu',
    names: { stream: () => 'EU', logs: () => 'eu.>' },
    limits: { ...defaultNatsLinkLimits, streamBytesMax },
    logger: { warn: ({ bytes }: { bytes: number }) => state.warnings.push(bytes) },
  });
  return { state, ensure: (bytes: number) => ensureStream(api as never, context(bytes) as never) };
}

test('a stream gets its full size if storage becomes free while the node tries smaller sizes', async () => {
  const { state, ensure } = jetStream([0, 0, 4 * mib]);
  await ensure(3 * mib);
  expect(state).toMatchObject({ config: { max_bytes: 3 * mib }, warnings: [] });
});

test('a stream that does not fit is halved, with one warning', async () => {
  const { state, ensure } = jetStream([3 * mib]);
  await ensure(8 * mib);
  expect(state).toMatchObject({ config: { max_bytes: 2 * mib }, warnings: [2 * mib] });
});

test.each([4, 8])("a node with a size of %i MiB keeps the operator's changes to a stream of 4 MiB", async (size) => {
  const { state, ensure } = jetStream([Infinity]);
  await ensure(4 * mib);
  const changes = { num_replicas: 3, max_age: 3_600e9, duplicate_window: 30e9 };
  Object.assign(state.config, changes, { discard: 'new' });
  await ensure(size * mib);
  // A full stream that refuses new messages would stop replication.
  expect(state.config).toMatchObject({ ...changes, max_bytes: size * mib, discard: 'old' });
});

test.each([
  [
    { jetstream: true, cluster: 'eu' },
    { cluster: 'eu', tags: [] },
  ],
  [{ jetstream: true }, undefined],
  [{ cluster: 'leaf' }, undefined],
])('a stream that is created through the server %j has the placement %j', async (info, placement) => {
  const { state, ensure } = jetStream([Infinity], info);
  await ensure(mib);
  expect(state.config['placement']).toEqual(placement);
});
