import { Latency } from '@skerry/base';
import type { AppliedBatch } from '../state/state-machine.ts';

/** The number of conflicts with one reason and pair of regions. An unknown region is the empty string. */
export interface ConflictTotal {
  readonly reason: string;
  readonly loserRegion: string;
  readonly winnerRegion: string;
  count: number;
}

/** What a node has counted since it started. Components add to it, only `CoreStatus` reads it, and no decision depends on it. */
export class Counters {
  /** The bytes of snapshot records sent to other nodes. */
  snapshotBytesSent = 0;
  /** How often a replica's hashes have begun to differ from those of a peer or another region. */
  mismatches = 0;
  electionsWon = 0;
  /** The writes of other regions whose timestamps were further ahead than the permitted clock skew. */
  stampsAhead = 0;
  /** The conflicts that the ledger's limits have dropped. */
  conflictsDropped = 0;
  readonly conflicts: Map<string, ConflictTotal> = new Map();
  /** How long the entries that this node proposed as a leader took to be applied. */
  readonly commitLatency: Latency = new Latency();

  recordApplied({ stampsAhead, conflicts, conflictsDropped }: AppliedBatch): void {
    this.stampsAhead += stampsAhead;
    this.conflictsDropped += conflictsDropped;
    for (const { reason, loserRegion, winnerRegion } of conflicts) {
      const name = `${reason} ${loserRegion} ${winnerRegion}`;
      const total = this.conflicts.get(name);
      if (total !== undefined) total.count++;
      else
        this.conflicts.set(name, {
          reason,
          loserRegion: loserRegion ?? '',
          winnerRegion: winnerRegion ?? '',
          count: 1,
        });
    }
  }
}
