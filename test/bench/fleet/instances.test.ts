import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Instances, type InstanceHandlers } from './instances.ts';
import type { FleetLoad, PublishOutcome } from './orders.ts';

const timing = { pauseMs: 150, joinTimeoutMs: 1_000, deliveryTimeoutMs: 1_000 };
const load: FleetLoad = { prefix: 'app.', keys: 5, valueBytes: 16, instances: 3, starting: 2, writes: 2, ...timing };

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

interface Behavior {
  readonly join?: (index: number) => Promise<number>;
  /** The delay of each delivery of a write to an instance. */
  readonly delaysMs?: (index: number) => readonly number[];
}

async function outcomeOf({
  join = () => Promise.resolve(load.keys),
  delaysMs = (index) => [10 * (index + 1)],
}: Behavior): Promise<PublishOutcome> {
  const instances = new Instances();
  const watchers: InstanceHandlers[] = [];
  const set = (_key: string, value: string): Promise<void> => {
    for (const [index, { signal, onValue }] of watchers.entries())
      for (const ms of signal.aborted ? [] : delaysMs(index)) setTimeout(() => onValue(value), ms);
    return Promise.resolve();
  };
  const outcome = instances
    .join(load, (index, handlers) => {
      watchers.push(handlers);
      return join(index);
    })
    .then(() => instances.publish(load, set));
  await vi.runAllTimersAsync();
  return outcome;
}

test('the fleet benchmark times a write until the last watcher has received it', async () => {
  expect(await outcomeOf({})).toEqual({ lastWatcherMs: [30, 30], delivered: 6, missed: 0, failed: 0 });
});

test.each([
  ['is refused', () => Promise.reject(new Error('too many requests')), 'too many requests'],
  ['hangs', () => new Promise<number>(() => {}), 'the join timed out'],
  ['loads too few values', () => Promise.resolve(4), 'loaded 4 of 5 values'],
])('a join that %s is reported and not retried', async (_, failing, firstError) => {
  const join = vi.fn<(index: number) => Promise<number>>((index) =>
    index === 1 ? failing() : Promise.resolve(load.keys),
  );
  expect(await outcomeOf({ join })).toMatchObject({ delivered: 4, missed: 0, failed: 1, firstError });
  expect(join).toHaveBeenCalledTimes(3);
});

test('a duplicate event does not hide a missed event', async () => {
  const delaysMs = (index: number): number[] => [[1, 2], [1], []][index] ?? [];
  expect(await outcomeOf({ delaysMs })).toMatchObject({
    lastWatcherMs: [],
    delivered: 2,
    missed: 1,
    firstError: 'received write 1 after write 1',
  });
});
