import type { RegionId } from '@skerry/base';
import type { CatchUpWait, MissingRegions, RegionReports } from './region-reports.ts';
import type { LogPosition, VoterMessage } from '../frames/link-message.ts';
import type { NodeContext } from '../../node/node-context.ts';
import type { Delivery, VoterMessenger } from './messenger.ts';
import { covers, positionsOf } from './progress.ts';
import type { PositionRounds } from './rounds.ts';
import type { VoterView } from './voter-view.ts';

interface Poll extends CatchUpWait {
  readonly untilMs: number;
  readonly reports: Map<RegionId, readonly LogPosition[]>;
  askedMs: number;
}

interface FreshReportsParts {
  readonly view: VoterView;
  readonly messenger: VoterMessenger;
  readonly rounds: PositionRounds;
}

/**
 * Waits until this node has applied everything that each region had committed to partition 0 when the wait began. Unlike
 * {@link PositionRounds}, it needs no voter set, and includes every region that is not evicted. It sends the position requests of a
 * read.
 */
export class FreshReports implements RegionReports {
  readonly #nodeContext: NodeContext;
  readonly #parts: FreshReportsParts;
  /** By the number of their request. A report with that number was made after the wait began. */
  readonly #polls: Map<number, Poll> = new Map();

  constructor(nodeContext: NodeContext, parts: FreshReportsParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
  }

  get openCount(): number {
    return this.#polls.size;
  }

  /** The other regions that are not evicted here, including those that only the settings or another region name. */
  get regions(): RegionId[] {
    const { regionState } = this.#parts.view.firstPartition;
    const { regionVersions, options } = this.#nodeContext;
    const known = regionState.otherRegions({ withEvicted: false });
    const named = known.flatMap((region) => regionVersions.of(region)?.roster?.regions ?? []);
    return [...new Set([...known, ...named])].filter(
      (region) => region !== options.region && regionState.regions.get(region)?.evicted !== true,
    );
  }

  begin(wait: CatchUpWait): void {
    const untilMs = this.#nodeContext.now.monoMs + wait.timeoutMs;
    this.#polls.set(this.#parts.rounds.takeNumber(), { ...wait, untilMs, reports: new Map(), askedMs: -Infinity });
  }

  receive({ from, message }: Delivery<Extract<VoterMessage, { kind: 'positions' }>>): void {
    const reports = this.#polls.get(message.round)?.reports;
    if (reports === undefined || reports.has(from)) return;
    // Each region reports its own log. The log of an evicted region might never arrive here.
    const own = message.positions.filter(({ region }) => region === from);
    reports.set(
      from,
      own.map((position) => ({ ...position, received: 0 })),
    );
  }

  tick(): void {
    const { now, options, slices } = this.#nodeContext;
    const { view, messenger } = this.#parts;
    for (const [round, poll] of this.#polls) {
      const missing = this.#missingIn(poll);
      const isDone = missing.silent.length + missing.ahead.length === 0;
      if (isDone || now.monoMs >= poll.untilMs || !poll.isOpen()) {
        this.#polls.delete(round);
        if (poll.isOpen()) poll.onEnd(isDone ? null : missing);
      } else if (now.monoMs - poll.askedMs >= options.timing.linkHeartbeatMs) {
        poll.askedMs = now.monoMs;
        const ask = { kind: 'positionsAsk', node: options.node, round, version: 0, after: [] } as const;
        // These are the purposes for which a leader confirms its report with a quorum.
        for (const region of missing.silent) {
          const purpose = region === options.region ? 'write' : 'read';
          messenger.send(region, slices.numberOf(view.firstPartition.id), { ...ask, purpose });
        }
      }
    }
  }

  #missingIn({ reports }: Poll): MissingRegions {
    const regions = [this.#nodeContext.options.region, ...this.regions];
    const applied = positionsOf(this.#parts.view.firstPartition);
    return {
      silent: regions.filter((region) => !reports.has(region)),
      ahead: regions.filter((region) => !covers(applied, reports.get(region) ?? [])),
    };
  }
}
