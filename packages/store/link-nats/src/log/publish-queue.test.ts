import { partitionId, regionId, replicaId } from '@skerry/base';
import type { LogBatch } from '@skerry/replica';
import { expect, test } from 'vitest';
import { PublishQueue } from './publish-queue.ts';

function batch(first: number, last: number, size = 10): LogBatch {
  const log = { partition: partitionId(0), region: regionId('r1'), origin: replicaId(1) };
  return { ...log, first, last, bytes: new Uint8Array(size) };
}

function publish(queue: PublishQueue, offered: LogBatch): boolean {
  const isNew = queue.offer(offered);
  if (isNew) queue.add(offered);
  return isNew;
}

/** Sends and confirms everything. Returns the offsets of the parts, and the acknowledged entry. */
function drain(queue: PublishQueue): { offsets: number[]; stored: number | null } {
  const offsets = [];
  for (let next = queue.nextPart(10); next !== null; next = queue.nextPart(10)) {
    offsets.push(next.part.offset);
    queue.confirm(next.queued, next.part);
  }
  return { offsets, stored: queue.shift().stored };
}

test('I29: entries that are offered again while they are queued are sent once', () => {
  const queue = new PublishQueue(1);
  const offers = [batch(1, 2), batch(3, 3), batch(1, 3), batch(4, 4), batch(1, 4)];
  expect(offers.map((offered) => publish(queue, offered))).toEqual([true, true, false, true, false]);
  expect(drain(queue)).toEqual({ offsets: [0, 0, 0], stored: 4 });
  expect(publish(queue, batch(1, 4))).toBe(true);
});

test('I29: a large batch resumes at its first unconfirmed part', () => {
  const queue = new PublishQueue(1);
  publish(queue, batch(1, 1, 45));
  const sent = [queue.nextPart(10)!, queue.nextPart(10)!, queue.nextPart(10)!, queue.nextPart(10)!];
  for (const { queued, part } of sent) if (part.offset !== 20) queue.confirm(queued, part);
  queue.rewind();
  expect(drain(queue)).toEqual({ offsets: [20, 30, 40], stored: 1 });
});

test('a node that leads again is acknowledged, although other leaders published the entries in between', () => {
  const queue = new PublishQueue(1);
  publish(queue, batch(1, 5));
  drain(queue);
  publish(queue, batch(20, 21));
  expect(drain(queue).stored).toBe(21);
});

test('a dropped batch holds back the acknowledgment until the replica starts again', () => {
  const queue = new PublishQueue(1);
  publish(queue, batch(1, 1));
  queue.offer(batch(2, 2));
  queue.drop();
  publish(queue, batch(3, 3));
  expect(drain(queue).stored).toBe(1);
  // The replica has trimmed entry 2 in the meantime.
  publish(queue, batch(3, 4));
  expect(drain(queue).stored).toBe(4);
});
