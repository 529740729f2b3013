import { describe, expect, test } from 'vitest';
import type { PullRequest } from './consumer.ts';
import { Pulls, ReadWindow } from './pulls.ts';

const partBytes = 16 * 1024;

interface Line {
  readonly bytesPerMs: number;
  readonly roundTripMs: number;
}

interface Burst {
  readonly logCount: number;
  readonly messageCount: number;
  readonly messageBytes: number;
}

/** Idle logs all get messages at once. A model of JetStream serves their pulls over one line, in virtual time. */
function read({ bytesPerMs, roundTripMs }: Line, { logCount, messageCount, messageBytes }: Burst) {
  const events: { readonly atMs: number; readonly run: () => void }[] = [];
  let [nowMs, freeAtMs, queueMsMost, left] = [0, 0, 0, logCount * messageCount];
  const at = (atMs: number, run: () => void): void =>
    void events.splice(events.findLastIndex((event) => event.atMs <= atMs) + 1, 0, { atMs, run });
  const transmit = (bytes: number, run: () => void): void => {
    freeAtMs = Math.max(freeAtMs, nowMs) + bytes / bytesPerMs;
    queueMsMost = Math.max(queueMsMost, freeAtMs - nowMs);
    at(freeAtMs + roundTripMs / 2, run);
  };
  const window = new ReadWindow(() => 16 * 1024 * 1024);
  for (let log = 0; log < logCount; log++) {
    let stored = messageCount;
    const serve = ({ id: pull, bytes = 0, expiresMs }: PullRequest): void => {
      let bytesLeft = bytes;
      for (; stored > 0 && bytesLeft >= messageBytes; bytesLeft -= messageBytes) {
        const delivery = { bytes: messageBytes, pendingCount: --stored };
        transmit(messageBytes, () => {
          left--;
          pulls.onDelivery(delivery, nowMs);
        });
      }
      if (bytesLeft === 0) return;
      if (stored > 0) transmit(200, () => pulls.onStatus({ pull, kind: 'tooSmall', bytesLeft }, nowMs));
      else at(nowMs + expiresMs, () => transmit(200, () => pulls.onStatus({ pull, kind: 'expired' }, nowMs)));
    };
    const send = (request: PullRequest): void => at(nowMs + roundTripMs / 2, () => serve(request));
    const options = { window, pendingCount: 0, countMax: 4096, partBytes, slowdown: 1, readerCount: () => logCount };
    const pulls = new Pulls({ ...options, send }, 0);
  }
  while (left > 0 && nowMs < 600_000) {
    const event = events.shift()!;
    nowMs = event.atMs;
    event.run();
  }
  return { ms: nowMs, idealMs: (logCount * messageCount * messageBytes) / bytesPerMs + roundTripMs, queueMsMost };
}

describe('I29: the pulls of all logs', () => {
  test.each([
    { logCount: 1, messageCount: 128, messageBytes: partBytes + 400 },
    { logCount: 32, messageCount: 4, messageBytes: partBytes + 400 },
    { logCount: 8, messageCount: 250, messageBytes: 1_000 },
    // The parts that 0.5 has left in a stream.
    { logCount: 8, messageCount: 4, messageBytes: 4 * partBytes + 400 },
  ])('fill a line of 1 Mbit/s, and delay a heartbeat by less than 2 s, with %j', (burst) => {
    for (const roundTripMs of [20, 700]) {
      const { ms, idealMs, queueMsMost } = read({ bytesPerMs: 125, roundTripMs }, burst);
      expect(queueMsMost).toBeLessThan(2_000);
      expect(ms).toBeLessThan(1.5 * idealMs);
    }
  });

  test('fill a distant line of 200 Mbit/s', () => {
    const burst = { logCount: 4, messageCount: 1_500, messageBytes: partBytes + 400 };
    const { ms, idealMs } = read({ bytesPerMs: 25_000, roundTripMs: 100 }, burst);
    expect(ms).toBeLessThan(1.25 * idealMs);
  });
});
