import { JetStreamApiError } from '@nats-io/jetstream';
import { expect, test } from 'vitest';
import { defaultNatsLinkLimits } from '../limits.ts';
import { ensureStream } from './stream.ts';

const mib = 1024 * 1024;
const refusal = (code) => new JetStreamApiError({ code: 500, err_code: code, description: 'refused' });

/** A JetStream with one stream. `room` gives the free storage at each attempt to reserve some, and its last value stays. */
function jetStream({ config = null, room = [Infinity] }) {
  const state = { config, warnings: [] };
  const store = async (change) => {
    const free = room.length > 1 ? room.shift() : room[0];
    if (change.max_bytes > free) throw refusal(10047);
    state.config = { max_consumers: 100_000, ...state.config, ...change };
    return state;
  };
  const streams = {
    info: async () => (state.config === null ? Promise.reject(refusal(10059)) : state),
    add: store,
    update: (_name, change) => store(change),
  };
  const ensure = (streamBytesMax) =>
    ensureStream(
      { call: (request) => request({ streams }) },
      {
        region: 'eu',
        names: { stream: () => 'EU', logs: () => 'eu.>' },
        limits: { ...defaultNatsLinkLimits, streamBytesMax },
        logger: { warn: ({ bytes }) => state.warnings.push(bytes) },
      },
    );
  return { state, ensure };
}

test('a stream gets its full size if storage becomes free while the node tries smaller sizes', async () => {
  const { state, ensure } = jetStream({ room: [0, 0, 4 * mib] });
  await ensure(3 * mib);
  expect(state).toMatchObject({ config: { max_bytes: 3 * mib }, warnings: [] });
});

test('a stream that does not fit is halved, with one warning', async () => {
  const { state, ensure } = jetStream({ room: [3 * mib] });
  await ensure(8 * mib);
  expect(state).toMatchObject({ config: { max_bytes: 2 * mib }, warnings: [2 * mib] });
});

test.each([4, 8])("a node with a size of %i MiB keeps the operator's changes to a stream of 4 MiB", async (size) => {
  const { state, ensure } = jetStream({});
  await ensure(4 * mib);
  const changes = { num_replicas: 3, max_age: 3_600e9, duplicate_window: 30e9 };
  Object.assign(state.config, changes, { discard: 'new' });
  await ensure(size * mib);
  // A full stream that refuses new messages would stop replication.
  expect(state.config).toMatchObject({ ...changes, max_bytes: size * mib, discard: 'old' });
});
