import type { Target } from '../sessions/session.ts';

/** The workload of the fleet experiment. */
export interface FleetLoad {
  /** Each instance loads and watches the `keys` values under this prefix. */
  readonly prefix: string;
  readonly keys: number;
  readonly valueBytes: number;
  readonly instances: number;
  /** The number of instances that join concurrently. */
  readonly starting: number;
  readonly writes: number;
  /** The pause between the last delivery of a write and the next write. */
  readonly pauseMs: number;
  readonly joinTimeoutMs: number;
  /** The first write that does not reach every instance within this time is the last. */
  readonly deliveryTimeoutMs: number;
}

/**
 * `join` starts the instances, with one connection each, spread over the target's endpoints. `publish` then makes the
 * writes through the generator's own session.
 */
export type FleetOrder =
  | { readonly order: 'join'; readonly target: Omit<Target, 'connections'>; readonly fleet: FleetLoad }
  | { readonly order: 'publish'; readonly fleet: FleetLoad };

export interface JoinOutcome {
  readonly joined: number;
}

export interface PublishOutcome {
  /** For each write that reached every instance, the time from the call to the last delivery. */
  readonly lastWatcherMs: readonly number[];
  readonly delivered: number;
  /** Events that were not delivered in time. */
  readonly missed: number;
  /** Failed joins and writes, watches that ended or started over, and events that were repeated or out of order. */
  readonly failed: number;
  readonly firstError?: string;
}
