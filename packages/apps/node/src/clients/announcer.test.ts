import { expect, test } from 'vitest';
import { Announcer } from './announcer.ts';

function setUp(count: number) {
  const turns: (() => void)[] = [];
  const connections = Array.from({ length: count }, () => {
    const received: (number | string)[] = [];
    const sendFrame = (frame: Uint8Array): void => void received.push(...frame);
    return { received, sendFrame, updateFeatures: () => void received.push('features') };
  });
  const updatedCount = (): number => connections.filter(({ received }) => received.length > 0).length;
  return { announcer: new Announcer((run) => turns.push(run)), turns, connections, updatedCount };
}

test('an update of members and leaders is sent to 64 connections per event-loop iteration, and a newer update replaces an unsent one', () => {
  const { announcer, turns, connections, updatedCount } = setUp(1_000);
  announcer.announce(Uint8Array.of(1), connections);
  announcer.announce(Uint8Array.of(2), connections);
  expect([updatedCount(), turns.length]).toEqual([64, 1]);
  turns.shift()!();
  expect(updatedCount()).toBe(128);
  while (turns.length > 0) turns.shift()!();
  expect(connections.map(({ received }) => received)).toEqual(
    connections.map((_, index) => (index < 64 ? [1, 'features', 2, 'features'] : [2, 'features'])),
  );
});

test('a connection that receives an update of members and leaders early does not receive it a second time', () => {
  const { announcer, turns, connections } = setUp(100);
  const last = connections.at(-1)!;
  announcer.announce(Uint8Array.of(1), connections);
  announcer.update(last);
  expect(last.received).toEqual([1, 'features']);
  turns.shift()!();
  expect([last.received, turns]).toEqual([[1, 'features'], []]);
});
