import type { RegionId } from '@skerry/base';
import type { RegionLogChecker } from '@skerry/checkers';
import type { EventQueue } from './event-queue.ts';
import type { Sometimes } from './sometimes.ts';
import type { Trace } from './trace.ts';

/** What all regions of a run share. */
export interface Shared {
  readonly queue: EventQueue;
  readonly trace: Trace;
  readonly sometimes: Sometimes;
  /** Lines of the trace are wanted. */
  readonly explains: boolean;
  /** Counts what the clients saw: the order of events for the checkers. */
  readonly position: () => number;
  /** Watches the logs that go from region to region. */
  readonly regionLogs: RegionLogChecker;
  /**
   * Regions that may show other regions' transactions partially, because they receive values through anti-entropy or
   * one of the regions was evicted.
   */
  readonly inParts: Set<RegionId>;
  /** Regions that were evicted at some time: others end their leases. */
  readonly evicted: ReadonlySet<RegionId>;
}
