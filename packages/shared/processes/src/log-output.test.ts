import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { LogOutput } from './log-output.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A device that takes `room` bytes and then fails with `code`. */
function setUp(code: string, room: number) {
  const device = { room, text: '' };
  const output: LogOutput = new LogOutput({
    bufferBytes: 10,
    overflowReason: 'too slow',
    onRecovered: (dropped) => output.write(`lost ${dropped}\n`),
    write: (bytes) => {
      if (device.room === 0) throw Object.assign(new Error(code), { code });
      const taken = bytes.subarray(0, device.room);
      device.room -= taken.length;
      device.text += Buffer.from(taken).toString();
      return taken.length;
    },
  });
  return { device, output };
}

test('a full disk drops only whole log lines, and the log reports their number once there is space', () => {
  const { device, output } = setUp('ENOSPC', 6);
  for (const line of ['one\n', 'two\n', 'three\n', 'four\n']) output.write(line);
  expect(output.dropped).toBe(2);
  device.room = 100;
  output.write('five\n');
  expect(device.text).toBe('one\ntwo\nfive\nlost 2\n');
});

test('lines wait for a slow reader in order, up to the size of the buffer', () => {
  const { device, output } = setUp('EAGAIN', 2);
  for (const line of ['one\n', 'two\n', 'six\n', 'ten\n']) output.write(line);
  vi.advanceTimersByTime(1_000);
  expect(output.dropped).toBe(1);
  device.room = 100;
  vi.advanceTimersByTime(1_000);
  expect(device.text).toBe('one\ntwo\nsix\nlost 1\n');
});
