import type { RegionId } from '@skerry/base';
import type { RegionLogChecker } from '@skerry/checkers';
import type { EventQueue } from '@skerry/testing/internal';
import type { Alarms } from './shared-fate/alarms.ts';
import type { Sometimes } from './sometimes.ts';
import type { Trace } from './trace.ts';

/** The state that all regions of a run share. */
export interface Shared {
  readonly queue: EventQueue;
  readonly trace: Trace;
  readonly sometimes: Sometimes;
  readonly alarms: Alarms;
  /** True if the trace is being printed, so that checkers should keep details for their messages. */
  readonly explains: boolean;
  /** Returns the number of client events so far, which the checkers use as their clock. */
  readonly position: () => number;
  /** Checks the logs that replicate between regions (I10). */
  readonly regionLogs: RegionLogChecker;
  /**
   * Regions that may show other regions' transactions partially, because they receive values through anti-entropy or
   * one of the regions was evicted.
   */
  readonly inParts: Set<RegionId>;
  /** The regions that have ever been evicted. Other regions expire their leases. */
  readonly evicted: ReadonlySet<RegionId>;
}
