import type { RegionId } from '@skerry/base';
import { equalStamps, type Stamp } from '@skerry/crdt';
import type { WriteRequest } from '../state/global/messages.ts';
import type { NodeContext } from '../node/node-context.ts';

/** One lost race says nothing about a retry. After this many in a row, the region is evidently in a loop. */
const lossesMin = 2;
/** A turn lasts at most this many times the retry interval of its region. Other leaders wait longer before they take over. */
export const turnRetriesMax = 1.5;
const forgetAfterMs = 30_000;

interface Losses {
  readonly count: number;
  /** The version to which the region lost last, and when. */
  readonly stamp: Stamp;
  readonly atMs: number;
}

interface Contest {
  readonly losses: Map<RegionId, Losses>;
  turn: { readonly region: RegionId; readonly untilMs: number } | null;
  /** When each region last let its turn pass. */
  readonly passedMs: Map<RegionId, number>;
  lastMs: number;
}

/**
 * Lets every region win some races of read-modify-write loops on a key. The holder's region can swap again before a far region has
 * even learned of its refusal, so that one would lose for good. A *turn* delays the others' swaps until it has retried.
 */
export class Turns {
  readonly #nodeContext: NodeContext;
  /** By key, the least recently contested first. */
  readonly #contests: Map<string, Contest> = new Map();

  constructor(nodeContext: NodeContext) {
    this.#nodeContext = nodeContext;
  }

  /** True if the request, which would succeed, must wait for another region's turn. */
  mustWait(request: WriteRequest): boolean {
    const turn = this.#turnOf(this.#contests.get(request.key));
    return turn !== null && turn.region !== request.region && expectsValue(request);
  }

  recordWin({ key, region }: WriteRequest): void {
    const contest = this.#contests.get(key);
    contest?.losses.delete(region);
    contest?.passedMs.delete(region);
    if (contest?.turn?.region === region) contest.turn = null;
  }

  /** `stamp` is the version that the request found. Repeated refusals by one version are polling, and count once. */
  recordLoss(request: WriteRequest, stamp: Stamp): void {
    const { now, liveness } = this.#nodeContext;
    const { key, region } = request;
    const contest: Contest = this.#contests.get(key) ?? {
      losses: new Map(),
      turn: null,
      passedMs: new Map(),
      lastMs: 0,
    };
    const last = contest.losses.get(region);
    if (!expectsValue(request) || (last !== undefined && equalStamps(last.stamp, stamp))) return;
    const count = (last?.count ?? 0) + 1;
    contest.losses.set(region, { count, stamp, atMs: now.monoMs });
    this.#touch(key, contest);
    const turn = this.#turnOf(contest);
    if (last === undefined || count < lossesMin) return;
    // A caller that keeps losing within its turn does not read the key again, and would only delay the others.
    if (now.monoMs - (contest.passedMs.get(region) ?? -Infinity) < forgetAfterMs || turn?.region === region) return;
    if (turn !== null && count <= (contest.losses.get(turn.region)?.count ?? 0)) return;
    // The time between two losses is that of the region's whole loop.
    const lengthMs = Math.min(count * (now.monoMs - last.atMs), turnRetriesMax * liveness.retryMs(region));
    contest.turn = { region, untilMs: now.monoMs + lengthMs };
  }

  #turnOf(contest: Contest | undefined): Contest['turn'] {
    const { monoMs } = this.#nodeContext.now;
    if (contest?.turn == null || monoMs < contest.turn.untilMs) return contest?.turn ?? null;
    contest.passedMs.set(contest.turn.region, monoMs);
    return (contest.turn = null);
  }

  #touch(key: string, contest: Contest): void {
    contest.lastMs = this.#nodeContext.now.monoMs;
    this.#contests.delete(key);
    this.#contests.set(key, contest);
    for (const [oldKey, { lastMs }] of this.#contests) {
      if (contest.lastMs - lastMs < forgetAfterMs) break;
      this.#contests.delete(oldKey);
    }
  }
}

/** False for a blind write and for a create, whose retry needs no newer value. */
function expectsValue({ expected, precondition, added }: WriteRequest): boolean {
  const isCompared = added?.compares?.some((one) => (one.kind === 'value' ? one.equals : one.version) !== null);
  return expected?.value != null || precondition?.version != null || isCompared === true;
}
