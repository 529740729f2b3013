import { replicaId } from '@skerry/base';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  isRefused,
  isTombstone,
  mergeValues,
  partView,
  prepareOperation,
  visiblePart,
  applyOperation,
  type PartView,
  type UpdateRequest,
  type Value,
} from '../../index.ts';
import { boundedRequests, replicaCount, steps } from '../../testing/arbitraries.ts';
import { Cluster, type HistoryEntry, type PlannedRequest } from '../../testing/cluster.ts';
import { testLaws } from '../../testing/laws.ts';

type View = Extract<PartView, { readonly type: 'boundedCounter' }>;

function viewOf(state: Value | null): View | null {
  const part = state === null ? null : visiblePart(state);
  return part === null ? null : (partView(part) as View);
}

const total = (state: Value | null): number => Number(viewOf(state)?.total ?? 0);

/** The reference model: the amounts that users added, minus the amounts that they took. */
function balance(history: readonly HistoryEntry[]): number {
  return history.reduce((sum, { request, operation: { body } }) => {
    if (request.type !== 'boundedCounter' || body.type !== 'boundedCounter' || body.usedAt !== null) return sum;
    return request.action === 'settle' ? sum : request.action === 'add' ? sum + request.amount : sum - request.amount;
  }, 0);
}

const bounded = (action: 'add' | 'take' | 'gather', amount: number) =>
  ({ type: 'boundedCounter', action, amount }) as const;

describe('a bounded counter', () => {
  testLaws({ requests: boundedRequests, view: total, model: balance });

  it('never lets regions take more than was added, under any partitions and transfers', () => {
    fc.assert(
      fc.property(steps(boundedRequests, { compacts: true }), (run) => {
        const cluster = new Cluster(replicaCount);
        for (const step of run) {
          cluster.step(step);
          expect(balance(cluster.history)).toBeGreaterThanOrEqual(0);
        }
      }),
      { numRuns: 300 },
    );
  });

  /** One region's copy of the counter, which the region writes sequentially. */
  class Region {
    state: Value | null = null;
    readonly #replica: number;
    #sequence = 0;
    #nowMs = 1_000;
    readonly gone = new Set<number>();

    constructor(replica: number) {
      this.#replica = replica;
    }

    /** Returns false if the write is refused. */
    write(request: PlannedRequest): boolean {
      const identity = {
        dot: { replica: replicaId(this.#replica), sequence: this.#sequence + 1 },
        stamp: { wallMs: (this.#nowMs += 10), counter: 0, replica: replicaId(this.#replica) },
        home: { region: `r${this.#replica}`, isGone: (log: number) => this.gone.has(log) },
      };
      const isDeclined = request.type !== 'delete' && isRefused(this.state, request as UpdateRequest, identity);
      const op = prepareOperation(this.state, request as UpdateRequest, identity);
      if (op !== null) {
        this.#sequence++;
        this.state = applyOperation(this.state, op).state;
      }
      return !isDeclined;
    }

    /** Merges the other region's state, and then reacts to it as a real region does. */
    mergeFrom(other: Region): void {
      this.#nowMs = Math.max(this.#nowMs, other.#nowMs);
      if (other.state === null) return;
      this.state = this.state === null ? other.state : mergeValues(this.state, other.state).state;
      if (!isTombstone(this.state)) this.write({ type: 'boundedCounter', action: 'settle' });
    }

    get left(): number {
      return Number(viewOf(this.state)?.regions.find(({ region }) => region === `r${this.#replica}`)?.left ?? 0);
    }
  }

  /** Exchanges states between the regions for enough rounds to finish all transfers. */
  function exchangeStates(...regions: readonly Region[]): void {
    for (let round = 0; round < 6; round++)
      for (const one of regions) for (const other of regions) if (one !== other) one.mergeFrom(other);
  }

  it('distributes the total among all regions automatically', () => {
    const [r1, r2, r3] = [new Region(1), new Region(2), new Region(3)];
    r1.write(bounded('add', 100));
    exchangeStates(r1, r2, r3);
    expect(r1.left + r2.left + r3.left).toBe(100);
    expect(Math.min(r1.left, r2.left, r3.left)).toBeGreaterThan(10);
  });

  it("refuses a decrement above the region's share, and accepts it after other regions have transferred part of their shares", () => {
    const [r1, r2] = [new Region(1), new Region(2)];
    r1.write(bounded('add', 100));
    exchangeStates(r1, r2);
    expect(r2.write(bounded('take', 90))).toBe(false);
    exchangeStates(r1, r2);
    expect(r2.write(bounded('take', 90))).toBe(true);
    exchangeStates(r1, r2);
    expect([total(r1.state), total(r2.state)]).toEqual([10, 10]);
  });

  it('lets one region gather the shares of all reachable regions while another region is unreachable', () => {
    const [r1, r2, r3] = [new Region(1), new Region(2), new Region(3)];
    r1.write(bounded('add', 30));
    exchangeStates(r1, r2, r3);
    // r3 holds part of the total, and is partitioned from the other regions.
    const wanted = 30 - r3.left;
    for (let attempt = 0; attempt < 3; attempt++) {
      r2.write(bounded('gather', wanted));
      exchangeStates(r1, r2);
    }
    expect(r2.left).toBe(wanted);
  });

  it('lets a region take units that another region had gathered for a decrement that could not succeed', () => {
    const [r1, r2, r3] = [new Region(1), new Region(2), new Region(3)];
    r1.write(bounded('add', 30));
    exchangeStates(r1, r2, r3);
    // r3 is partitioned from the other regions, and r1's user eventually stops retrying.
    for (let attempt = 0; attempt < 4; attempt++) {
      r1.write(bounded('take', 28));
      exchangeStates(r1, r2);
    }
    expect(r2.left).toBe(0);
    r2.write(bounded('take', 2));
    exchangeStates(r1, r2);
    expect(r2.write(bounded('take', 2))).toBe(true);
  });

  it('is reset to zero by a delete, even while units are being transferred between regions', () => {
    const [r1, r2] = [new Region(1), new Region(2)];
    r1.write(bounded('add', 100));
    r2.mergeFrom(r1);
    r1.write({ type: 'delete' });
    // r2 opens its account before it has received the delete.
    exchangeStates(r1, r2);
    expect([total(r1.state), total(r2.state)]).toEqual([0, 0]);
    r2.write(bounded('add', 7));
    exchangeStates(r1, r2);
    expect([total(r1.state), total(r2.state)]).toEqual([7, 7]);
  });

  it('loses only the share of a region that is permanently lost', () => {
    const [r1, r2] = [new Region(1), new Region(2)];
    r1.write(bounded('add', 100));
    exchangeStates(r1, r2);
    const { left } = r1;
    r1.gone.add(2);
    r1.write(bounded('take', 1));
    expect([total(r1.state), r1.left]).toEqual([left - 1, left - 1]);
  });

  it('does not count a transfer between regions twice if the receiving region deletes the counter meanwhile', () => {
    const [r1, r2] = [new Region(1), new Region(2)];
    r1.write(bounded('add', 100));
    r2.mergeFrom(r1);
    r1.mergeFrom(r2);
    // A transfer to r2 is in transit.
    const { left } = r1;
    r2.write({ type: 'delete' });
    r1.write(bounded('take', 1));
    exchangeStates(r1, r2);
    expect(total(r1.state)).toBe(left - 1);
  });
});
