import { describe, expect, test } from 'vitest';
import { ProposalBatching } from './proposal-batching.ts';

/**
 * A leader whose entries are applied `roundMs` after they are proposed. Virtual time advances in steps of one
 * millisecond.
 */
class Leader {
  readonly #gathering = new ProposalBatching();
  readonly #roundMs: number;
  #nowMs = 0;
  #waiting = 0;
  #index = 0;
  #underWay: { readonly index: number; readonly operations: number; readonly atMs: number }[] = [];
  /** The number of operations in each entry. */
  readonly entries: number[] = [];

  constructor(roundMs: number) {
    this.#roundMs = roundMs;
  }

  /**
   * Advances one millisecond, in which `coming` operations arrive. Returns the number of operations applied in that
   * millisecond.
   */
  step(coming: number): number {
    this.#nowMs++;
    let applied = 0;
    for (const { index, operations } of this.#underWay.filter(({ atMs }) => atMs <= this.#nowMs)) {
      this.#gathering.recordApplied(index, this.#nowMs);
      applied += operations;
    }
    this.#underWay = this.#underWay.filter(({ atMs }) => atMs > this.#nowMs);
    this.#waiting += coming;
    if (this.#waiting > 0 && !this.#gathering.isWorthWaiting(this.#waiting, this.#nowMs)) {
      this.#gathering.recordProposal(++this.#index, this.#waiting, this.#nowMs);
      this.#underWay.push({ index: this.#index, operations: this.#waiting, atMs: this.#nowMs + this.#roundMs });
      this.entries.push(this.#waiting);
      this.#waiting = 0;
    }
    return applied;
  }
}

describe('the leader', () => {
  test('batches a steady stream of calls for two to three times the commit latency', () => {
    const leader = new Leader(4);
    for (let ms = 0; ms < 1_000; ms++) leader.step(5);
    const last = leader.entries.slice(-20);
    for (const operations of last) expect(operations).toBeGreaterThanOrEqual(40);
    for (const operations of last) expect(operations).toBeLessThanOrEqual(60);
  });

  test('waits no longer than 20 ms, however slow entries are', () => {
    const leader = new Leader(50);
    for (let ms = 0; ms < 2_000; ms++) leader.step(1);
    for (const operations of leader.entries.slice(-20)) expect(operations).toBeLessThanOrEqual(20);
  });

  // Including the time for the response, each caller sends a request every 5 ms.
  test.each([16, 64, 255])('does not wait once all %i closed-loop callers have sent their requests', (callers) => {
    const leader = new Leader(4);
    let coming = callers;
    let done = 0;
    for (let ms = 0; ms < 1_000; ms++) done += coming = leader.step(coming);
    expect(done).toBeGreaterThan(callers * 195);
  });

  test('keeps its throughput after most callers leave', () => {
    const leader = new Leader(4);
    let coming = 200;
    for (let ms = 0; ms < 100; ms++) coming = leader.step(coming);
    while (coming === 0) coming = leader.step(0);
    // 40 of 200 callers remain. The peak of open operations takes about 20 entries to decay until 40 is three quarters
    // of it.
    coming = 40;
    let done = 0;
    for (let ms = 0; ms < 1_000; ms++) done += coming = leader.step(coming);
    expect(done).toBeGreaterThan(40 * 160);
  });

  test('does not wait if there are only a few operations', () => {
    const leader = new Leader(4);
    for (let ms = 0; ms < 100; ms++) leader.step(1);
    expect(leader.entries.length).toBe(100);
  });

  test('does not wait for proposals that were in flight in an earlier term', () => {
    const gathering = new ProposalBatching();
    gathering.recordProposal(1, 200, 0);
    expect(gathering.isWorthWaiting(50, 0)).toBe(false); // No commit latency has been measured yet.
    gathering.recordApplied(1, 10);
    gathering.recordProposal(2, 200, 10);
    expect(gathering.isWorthWaiting(50, 11)).toBe(true);
    gathering.reset();
    expect(gathering.isWorthWaiting(50, 11)).toBe(false);
  });
});
