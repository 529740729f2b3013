import type { Target } from '../sessions/session.ts';

/** The workload of the scenario `watchers`. */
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

/** One generator's share of a fleet of registered instances. */
export interface RegistrationLoad {
  /** The index of the first instance. */
  readonly first: number;
  readonly instances: number;
  /** The number of instances that make their first registration concurrently. */
  readonly starting: number;
  readonly ttlMs: number;
  /** Each client is given one endpoint instead of all, because etcd's client connects to every endpoint that it has. */
  readonly hasOneEndpoint: boolean;
}

export interface ProbeLoad {
  readonly lock: string;
  readonly ttlMs: number;
  readonly intervalMs: number;
  /** A write fails if it takes longer. */
  readonly timeoutMs: number;
}

export interface ExpiryLoad {
  readonly prefix: string;
  readonly leases: number;
  readonly inFlight: number;
  readonly expiresAtMs: number;
}

/** All points in time are milliseconds since the epoch, so that processes can compare them. */
export type RegistrationOrder =
  /** Starts the instances, and responds without waiting for them. */
  | {
      readonly order: 'register';
      readonly target: Omit<Target, 'connections'>;
      readonly registration: RegistrationLoad;
    }
  /** Responds with a {@link Census}. */
  | { readonly order: 'census'; readonly confirmedSinceMs: number; readonly lostSinceMs: number }
  /** Acquires a lock and starts to write at a fixed rate, each with a client of its own. */
  | { readonly order: 'start-probe'; readonly target: Omit<Target, 'connections'>; readonly probe: ProbeLoad }
  /** Responds with a {@link ProbeOutcome}. */
  | { readonly order: 'stop-probe' }
  /** Grants leases with one key each, which are not renewed and expire together. */
  | { readonly order: 'grant'; readonly target: Omit<Target, 'connections'>; readonly expiry: ExpiryLoad }
  /** Responds with true if no key of the granted leases is left. */
  | { readonly order: 'expired'; readonly expiry: ExpiryLoad };

export interface Census {
  /** The instances that have registered at least once. */
  readonly joined: number;
  /** The instances that are registered, and have registered or renewed since `confirmedSinceMs`. */
  readonly confirmed: number;
  /** The instances that have lost a lease since `lostSinceMs`. */
  readonly lost: number;
  /** The TCP connections that the generator has attempted since it started. */
  readonly dials: number;
}

export interface ProbeOutcome {
  /** `endMs` is null if the write failed. */
  readonly writes: readonly { readonly startMs: number; readonly endMs: number | null }[];
  readonly isLockLost: boolean;
}
