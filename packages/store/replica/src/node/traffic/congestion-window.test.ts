import { describe, expect, test } from 'vitest';
import { Lane, usualLines, type LineQuality } from '../../../../../../test/support/lane.ts';
import { CongestionWindow, type Flow } from './congestion-window.ts';

interface Sender {
  readonly flow: Flow;
  sent: number;
  arrived: number;
  acknowledged: number;
  bytes: number;
}

/** Simulates flows over one network link in virtual time. The receiver acknowledges at most every 50 ms. */
class SimulatedLink {
  readonly pace = new CongestionWindow();
  readonly senders: Sender[];
  readonly lane: Lane;
  nowMs = 0;
  waitedMsMax = 0;
  readonly #arrivals: { readonly sender: Sender; readonly atMs: number; readonly number: number }[] = [];
  readonly #answers: { readonly sender: Sender; readonly atMs: number; readonly number: number }[] = [];

  constructor(quality: LineQuality, flowCount = 1) {
    // The link's buffer is effectively unlimited, so only the congestion window bounds the queue.
    this.lane = new Lane({ ...quality, bufferMs: 1e9 }, () => 1);
    this.senders = Array.from({ length: flowCount }, () => ({
      flow: this.pace.newFlow(),
      sent: 0,
      arrived: 0,
      acknowledged: 0,
      bytes: 0,
    }));
  }

  run(ms: number, hasMore: () => boolean = () => true): void {
    for (const end = this.nowMs + ms; this.nowMs < end; this.nowMs++) {
      this.#carry();
      for (const sender of this.senders) {
        while (hasMore() && sender.flow.hasRoom) {
          const bytes = this.pace.pieceBytes;
          const atMs = this.lane.enter(bytes, this.nowMs);
          const { roundTripMs = 0 } = this.lane.quality;
          this.waitedMsMax = Math.max(this.waitedMsMax, atMs - this.nowMs - roundTripMs / 2);
          sender.flow.recordSend(++sender.sent, bytes, this.nowMs);
          sender.bytes += bytes;
          this.#arrivals.push({ sender, atMs, number: sender.sent });
        }
      }
    }
  }

  #carry(): void {
    const { roundTripMs = 0 } = this.lane.quality;
    while ((this.#arrivals[0]?.atMs ?? Infinity) <= this.nowMs) {
      const { sender, number } = this.#arrivals.shift()!;
      sender.arrived = number;
    }
    if (this.nowMs % 50 === 0) {
      for (const sender of this.senders) {
        if (sender.arrived > sender.acknowledged)
          this.#answers.push({ sender, atMs: this.nowMs + roundTripMs / 2, number: sender.arrived });
        sender.acknowledged = sender.arrived;
      }
    }
    while ((this.#answers[0]?.atMs ?? Infinity) <= this.nowMs) {
      const { sender, number } = this.#answers.shift()!;
      sender.flow.recordAck(number, this.nowMs);
    }
  }

  get bytes(): number {
    return this.senders.reduce((sum, { bytes }) => sum + bytes, 0);
  }
}

describe('the congestion window for a region', () => {
  test.each(usualLines.filter(({ lossPercent }) => lossPercent === 0))(
    'saturates a link of $mbitPerSecond Mbit/s and $roundTripMs ms, with little queuing delay',
    (quality) => {
      const road = new SimulatedLink(quality);
      road.run(3_000);
      const before = road.bytes;
      road.waitedMsMax = 0;
      road.run(30_000);
      expect((road.bytes - before) / 30_000).toBeGreaterThan((0.95 * quality.mbitPerSecond * 1_000) / 8);
      expect(road.waitedMsMax).toBeLessThan(500);
    },
  );

  test('is shared evenly by the partitions', () => {
    const road = new SimulatedLink({ mbitPerSecond: 20, roundTripMs: 80 }, 4);
    road.run(20_000);
    const shares = road.senders.map(({ bytes }) => bytes / road.bytes);
    expect(Math.min(...shares)).toBeGreaterThan(0.15);
    expect(road.waitedMsMax).toBeLessThan(600);
  });

  test('regains full throughput after the round-trip time increases', () => {
    const road = new SimulatedLink({ mbitPerSecond: 20, roundTripMs: 1 });
    road.run(20_000);
    road.lane.quality = { ...road.lane.quality, roundTripMs: 250 };
    road.run(30_000);
    const before = road.bytes;
    road.run(10_000);
    expect((road.bytes - before) / 10_000).toBeGreaterThan((0.9 * 20_000) / 8);
  });

  test('does not collapse while there is little traffic', () => {
    const road = new SimulatedLink({ mbitPerSecond: 50, roundTripMs: 80 });
    road.run(5_000);
    const { windowBytes } = road.pace;
    // Send one message per second.
    let said = 0;
    road.run(20_000, () => said < road.nowMs / 1_000 - 5 && ++said > 0);
    expect(road.pace.windowBytes).toBeGreaterThan(windowBytes / 4);
  });

  test('treats a message as lost when its acknowledgement is long overdue', () => {
    const pace = new CongestionWindow();
    const flow = pace.newFlow();
    flow.recordSend(1, 1_000, 0);
    expect([flow.isLost(800), flow.isLost(1_000)]).toEqual([false, true]);
    flow.recordAck(1, 100);
    flow.recordSend(2, 1_000, 200);
    expect([flow.isLost(600), flow.isLost(800)]).toEqual([false, true]);
    // A large message may take longer.
    flow.recordSend(3, 500_000, 200);
    expect(flow.isLost(10_000)).toBe(false);
  });
});
