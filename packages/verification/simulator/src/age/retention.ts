import { crc32 } from '@skerry/base';
import { isTombstone } from '@skerry/crdt';
import { defaultLimits, defaultTiming } from '@skerry/replica';
import { dayMs, hourMs, minuteMs } from './plan.ts';
import type { System } from '../system.ts';
import { replicasIn, type Replica } from './replicas.ts';
import type { Timeline } from './timeline.ts';

/** The retention period of idempotency keys, which is the same as in the HTTP API. */
export const idempotencyKeepMs: number = dayMs;
const slackMs = 2 * minuteMs;

interface Kind {
  readonly name: string;
  readonly keepMs: number;
}

const tombstone: Kind = { name: 'tombstone', keepMs: defaultTiming.tombstoneKeepMs };

/** The records that expire, by their letter in the replica's `store/keys.ts`. */
const kinds: Readonly<Record<string, Kind>> = {
  c: { name: 'retry record', keepMs: defaultTiming.sessionIdleQuorumlessMs },
  x: { name: 'activity of a client', keepMs: defaultTiming.sessionIdleMs },
  z: { name: 'activity of a client with quorum-less writes', keepMs: defaultTiming.sessionIdleQuorumlessMs },
  v: { ...tombstone, name: 'tombstone index record' },
  o: { name: 'conflict', keepMs: defaultLimits.ledgerAgeMs },
  H: { name: 'history chunk', keepMs: defaultLimits.historyAgeMs },
  I: { name: 'idempotency key', keepMs: idempotencyKeepMs },
  J: { name: 'idempotency index record', keepMs: idempotencyKeepMs },
  g: { name: 'region log record', keepMs: 0 },
};

/**
 * Checks that no record outlives its retention period. It notes when it first sees each record with its present
 * content, so it does not depend on the cluster time, which is one of the things under test.
 */
export class RetentionChecker {
  readonly #system: System;
  readonly #timeline: Timeline;
  /** The {@link Timeline.countedMs} at which each record was first seen. */
  #firstSeenMs: Map<string, number> = new Map();

  constructor(system: System, timeline: Timeline) {
    this.#system = system;
    this.#timeline = timeline;
  }

  /** True if the last scan found no record that will expire. */
  get isDrained(): boolean {
    return this.#firstSeenMs.size === 0;
  }

  /**
   * Records that the partitions have lost the idle time since their last writes, so all retention periods may begin
   * again.
   */
  onIdleTimeLost(): void {
    this.#firstSeenMs.clear();
    this.scan();
  }

  /** Scans all replicas, and describes a record that is overdue, or returns null. */
  scan(): string | null {
    const { countedMs } = this.#timeline;
    const seen = new Map<string, number>();
    let problem: string | null = null;
    for (const { name, replica } of replicasIn(this.#system.worlds)) {
      for (const { key, value, kind } of expiringRecords(replica)) {
        const id = `${name} ${key} ${crc32(value)}`;
        const sinceMs = this.#firstSeenMs.get(id) ?? countedMs;
        seen.set(id, sinceMs);
        const ageMsMax = kind.keepMs + slackMs;
        if (problem !== null || countedMs - sinceMs <= ageMsMax) continue;
        const [age, limit] = [countedMs - sinceMs, kind.keepMs].map((ms) => (ms / hourMs).toFixed(1));
        problem = `${name} has kept the ${kind.name} ${JSON.stringify(key)} for ${age} hours instead of ${limit}`;
      }
    }
    if (seen.size < this.#firstSeenMs.size) this.#system.sometimes.saw('record removed by retention');
    this.#firstSeenMs = seen;
    return problem;
  }
}

function* expiringRecords({ state }: Replica): Generator<{ key: string; value: Uint8Array; kind: Kind }> {
  for (const { key: storageKey, value } of state.store.scan(state.keys)) {
    const key = storageKey.slice(state.keys.from.length);
    const record = key.startsWith('k/') ? state.read(key.slice(2)) : null;
    const kind = record !== null && isTombstone(record.value) ? tombstone : kinds[key.split('/', 1)[0] as string];
    if (kind !== undefined) yield { key, value, kind };
  }
}
