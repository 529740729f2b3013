import { InvariantError, nodeId, partitionId, regionId, replicaId } from '@skerry/base';
import { StorageCorruptError, StorageFailedError, type PeerMessage, type StorageWrite } from '@skerry/replica';
import { afterEach, expect, test } from 'vitest';
import type { Fatal } from '../runtime/fatal.ts';
import { TurnLoop } from './loop.ts';
import { FakeCore } from '../testing/fake-core.ts';
import { until } from '../../../server/src/testing/until.ts';
import { systemRuntime } from '../runtime/system-runtime.ts';

const b = nodeId('b');
const message = { kind: 'any' } as unknown as PeerMessage;
const status = { operation: { kind: 'status' }, timeoutMs: null } as const;
const loops: TurnLoop[] = [];
afterEach(() => loops.splice(0).forEach((loop) => loop.stop()));

interface Submitted {
  readonly writes: readonly StorageWrite[];
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

function setUp({ tickMs = 1_000_000 } = {}) {
  const core = new FakeCore();
  const submitted: Submitted[] = [];
  const carriedOut: string[] = [];
  const fatals: Fatal[] = [];
  let clockReads = 0;
  const loop = new TurnLoop({
    core,
    tickMs,
    storage: {
      submit: (writes) =>
        new Promise((resolve, reject) => {
          carriedOut.push('submit');
          submitted.push({ writes, resolve, reject });
        }),
    },
    runtime: { ...systemRuntime, wallMs: () => ++clockReads, nowMs: () => clockReads },
    send: (to, messages) => carriedOut.push(`send ${to} ${messages.length}`),
    answer: (answers) => carriedOut.push(`answer ${answers.map(({ handle }) => handle).join(' ')}`),
    onDirectory: (entries) => carriedOut.push(`directory ${entries.length}`),
    link: ({ frames, batches }) => carriedOut.push(`link ${frames.length} ${batches.length}`),
    onLives: () => {},
    onRegions: (entries) => carriedOut.push(`regions ${entries.length}`),
    onFatal: (fatal) => fatals.push(fatal),
  });
  loops.push(loop);
  return { core, loop, submitted, carriedOut, fatals, clockReads: () => clockReads };
}

/** Waits for one full iteration of the event loop. */
const turn = () => new Promise((resolve) => setImmediate(() => setImmediate(resolve)));

test('all events of a turn share one flush and one reading of the clocks', async () => {
  const { core, loop, carriedOut, clockReads } = setUp();
  core.onRequest = () => ({ kind: 'done' });
  loop.request(1, status);
  loop.receive(b, [message, message]);
  loop.request(2, status);
  core.sendTo(b, message);
  core.sendTo(b, message);
  expect(core.flushes).toBe(0);
  await turn();
  expect(core.flushes).toBe(1);
  expect(clockReads()).toBe(1);
  expect(carriedOut).toEqual(['send b 2', 'answer 1 2']);
});

test('a renewal that only joins a waiting batch causes no turn', async () => {
  const { core, loop } = setUp();
  const renewal = { operation: { kind: 'leaseKeepAlive', lease: 'l', key: 'k' }, timeoutMs: null } as const;
  for (const needsFlush of [false, true]) {
    core.needsFlush = needsFlush;
    loop.request(1, renewal);
    await turn();
    expect(core.flushes).toBe(Number(needsFlush));
  }
});

test('a batch is submitted to the disk before any message is sent, and is reported as durable in a later turn', async () => {
  const { core, loop, carriedOut, submitted } = setUp();
  const id = core.write([{ key: 'k', value: null }]);
  core.sendTo(b, message);
  core.announce([]);
  core.announceRegions([]);
  core.carry({ frames: [{ region: regionId('r2'), frame: Uint8Array.of(1) }], batches: [], subscriptions: [] });
  loop.request(1, status);
  await turn();
  expect(carriedOut).toEqual(['submit', 'send b 1', 'directory 0', 'regions 0', 'link 1 0']);
  expect(core.of('durable')).toEqual([]);
  core.answer(1, { kind: 'done' });
  submitted[0]?.resolve();
  await turn();
  expect(core.of('durable')).toEqual([{ kind: 'durable', id }]);
  expect(carriedOut.at(-1)).toBe('answer 1');
});

test('work that does not fit in a turn continues in the next turns, after newly arrived events', async () => {
  const { core, loop } = setUp();
  core.flushesBehind = 3;
  loop.request(1, status);
  const seen: number[] = [];
  // A callback that is scheduled in one turn runs in the next, like a message that arrives in between.
  const look = () => setImmediate(() => void (seen.push(core.flushes) < 6 && look()));
  look();
  await until('six turns', () => seen.length === 6);
  expect(seen).toEqual([1, 2, 3, 4, 4, 4]);
});

test('an idle tick causes one flush and schedules no further turn', async () => {
  const { core, loop } = setUp({ tickMs: 2 });
  loop.start();
  await until('five ticks', () => core.ticks >= 5);
  loop.stop();
  // `start` flushes once, for the effects that the replica has before any event.
  expect(core.flushes - core.ticks).toBeLessThanOrEqual(1);
  expect(core.events).toEqual([]);
});

test('an idle node responds to a peer immediately, unless it has just written', async () => {
  const { core, loop } = setUp({ tickMs: 2 });
  core.idleTicksAhead = 1_000_000;
  loop.start();
  await until('the rest', () => core.ticks >= 3);
  await turn();
  const before = core.flushes;
  core.write([{ key: 'k', value: null }]);
  loop.receive(b, [message]);
  expect(core.flushes).toBe(before + 1);
  loop.receive(b, [message]);
  loop.receive(b, [message]);
  await turn();
  expect(core.flushes).toBe(before + 2);
});

test('after a pause of the process there is one tick, not one per missed period', async () => {
  const { core, loop } = setUp({ tickMs: 10 });
  loop.start();
  await until('a tick', () => core.ticks >= 1);
  const before = core.ticks;
  const end = performance.now() + 200;
  while (performance.now() < end);
  await turn();
  expect(core.ticks - before).toBeLessThanOrEqual(2);
});

test.each([
  ['a failed sync', new StorageFailedError('EIO'), 'storageFailed', 74],
  ['a corrupt record', new StorageCorruptError('checksum', 'log/3'), 'storageCorrupt', 65],
  ['a broken invariant', new InvariantError('term went back'), 'invariant', 70],
] as const)('%s stops the node, which sends no further response', async (_, failure, kind, exitCode) => {
  const { core, loop, submitted, carriedOut, fatals } = setUp();
  core.write([{ key: 'k', value: null }]);
  loop.request(1, status);
  await turn();
  submitted[0]?.reject(failure);
  await turn();
  expect(fatals).toMatchObject([{ kind, exitCode }]);
  expect(fatals[0]?.message).toContain(failure.message);
  const before = carriedOut.length;
  core.answer(1, { kind: 'done' });
  loop.request(2, status);
  loop.peerUp(b, new Set());
  await turn();
  expect(carriedOut.length).toBe(before);
  expect(core.of('durable')).toEqual([]);
  expect(core.of('peerUp')).toEqual([]);
});

test('an exception from the replica stops the loop, and discards the effects of that turn', async () => {
  const { core, loop, carriedOut, fatals } = setUp();
  core.answer(1, { kind: 'done' });
  loop.request(1, status);
  core.failure = new InvariantError('two leaders');
  loop.receive(b, [message]);
  await turn();
  expect(fatals).toHaveLength(1);
  expect(carriedOut).toEqual([]);
});

test('the replica is notified when the disk becomes full, and when it has space again', () => {
  const { core, loop } = setUp();
  loop.setStorageFull(true);
  loop.setStorageFull(false);
  expect(core.of('storageFull').map(({ full }) => full)).toEqual([true, false]);
});

test("the link's events reach the replica together in one turn", async () => {
  const { core, loop } = setUp();
  const region = regionId('region-2');
  const [partition, origin] = [partitionId(0), replicaId(7)];
  const batch = { partition, origin, region, first: 1, last: 2, bytes: Uint8Array.of(1) };
  loop.linkEvents.regionUp(region);
  loop.linkEvents.receive(region, Uint8Array.of(5));
  loop.linkEvents.entries(batch);
  loop.linkEvents.published(partition, origin, 9);
  loop.linkEvents.regionDown(region);
  await turn();
  expect(core.flushes).toBe(1);
  expect(core.events).toEqual([
    { kind: 'regionUp', region },
    { kind: 'receiveFrame', from: region, frame: Uint8Array.of(5) },
    { kind: 'receiveEntries', batch },
    { kind: 'published', partition, origin, last: 9 },
    { kind: 'regionDown', region },
  ]);
});
