import type { Client, Runtime, SkerryError } from '@skerry/client';

/** The parts of a client that an instance uses. */
export type InstanceClient = Pick<Client, 'watch' | 'close' | 'home' | 'lease' | 'set' | 'runtime' | 'connection'>;

/** Makes a binding an instance, which reports its state and takes part in staged rollouts. */
export interface RolloutOptions {
  /** The prefix that `skerry apply` manages. It must end with `/`. */
  readonly prefix: string;
  /** The name in reports, of at most 255 bytes. The default is the host name. */
  readonly instance?: string | undefined;
  /**
   * Checks the application's health. Returning false or throwing is a miss, and the error's message is reported as the
   * reason. `signal` aborts when the result is no longer needed. By default, the instance is always healthy.
   */
  readonly health?: ((signal: AbortSignal) => boolean | void | Promise<boolean | void>) | undefined;
  /** The time between health checks, in milliseconds. The default is 1000. */
  readonly healthIntervalMs?: number | undefined;
  /** A check that takes longer than this many milliseconds is a miss. The default is the interval, but at least 1000. */
  readonly healthTimeoutMs?: number | undefined;
  /** How many misses in a row make the instance unhealthy. The default is 3. */
  readonly healthMisses?: number | undefined;
  /** The clock, timers and random numbers. The default is the client's, or the system's if the source is a function. */
  readonly runtime?: Runtime | undefined;
}

/** A complete version of a prefix. */
export interface PrefixVersion {
  /** The values by key, without the prefix. A value that is not a register appears as JSON. */
  readonly values: ReadonlyMap<string, Uint8Array>;
  /** A short hexadecimal digest of the names and values, as in the instance's report. */
  readonly digest: string;
  /** The rollout if this is a candidate, which must not outlast the process. It is null for stored values. */
  readonly rollout: string | null;
}

/** What an instance runs, and how that is going. */
export interface InstanceStatus {
  /** The digest of the active version, or null if none is active. */
  readonly version: string | null;
  /** The rollout whose candidate is active, or null. */
  readonly rollout: string | null;
  /** `baking` lasts until the first health check passes, and on a candidate until the bake time has passed. */
  readonly state: 'baking' | 'healthy' | 'unhealthy';
  /** Why the instance is unhealthy, or null. */
  readonly reason: string | null;
}

/** A problem of an instance. The instance continues, and retries what can be retried. */
export interface InstanceProblem {
  /**
   * The kind of problem.
   * - `unreachable`: the prefix cannot be followed. `code` is `FORBIDDEN` if the token does not cover all of it.
   * - `behind`: the node may lack data.
   * - `report`: the instance cannot register or report, so it takes no part in rollouts.
   * - `check`, `activate`, `keep`: that step failed on stored values.
   * - `candidate`: a candidate failed, and the instance returns to stored values.
   */
  readonly kind: 'unreachable' | 'behind' | 'report' | 'check' | 'activate' | 'keep' | 'candidate';
  /** A description of the problem. */
  readonly message: string;
  /** The code of the client's error, if one caused the problem. */
  readonly code?: SkerryError['code'];
}

/**
 * Options for `followPrefix(source, options)`, which returns a {@link PrefixFollower} immediately.
 *
 * The steps `check`, `activate` and `keep` run one at a time, and changes that arrive meanwhile are combined. A step fails
 * by throwing, and must limit its own duration.
 */
export interface FollowPrefixOptions extends RolloutOptions {
  /**
   * The values that `keep` received last, in an earlier process. They are activated first, without a check and without
   * waiting for Skerry, and stay until a node that is not behind has responded.
   */
  readonly initial?: ReadonlyMap<string, Uint8Array> | undefined;
  /** If false, the follower neither registers nor runs candidates. The default is true. */
  readonly register?: boolean | undefined;
  /** Checks a new version. The last good stored version is not checked again. `signal` aborts if the version is withdrawn. */
  readonly check?: ((version: PrefixVersion, signal: AbortSignal) => void | Promise<void>) | undefined;
  /**
   * Switches to a version and reloads. A failure on stored values is retried with a backoff. The values can equal those
   * in use: after a start, after a failure, and when a key changes only its type. `signal` aborts on `close()`.
   */
  readonly activate: (version: PrefixVersion, signal: AbortSignal) => void | Promise<void>;
  /**
   * Saves the active version as the next process's `initial`. It follows the activation of stored values, and a
   * promotion, which activates nothing. It never receives a candidate, or values from a node that may lack data.
   */
  readonly keep?: ((version: PrefixVersion) => void | Promise<void>) | undefined;
  /** Called when the status changes. */
  readonly onStatus?: ((status: InstanceStatus) => void) | undefined;
  /** Called with each problem. */
  readonly onProblem?: ((problem: InstanceProblem) => void) | undefined;
}

/** An instance that follows a whole prefix as bytes. */
export interface PrefixFollower {
  /** The current status. */
  readonly status: InstanceStatus;
  /** How long ago the follower was last connected and following the prefix, in milliseconds. It is null if it never was. */
  readonly sinceContactMs: number | null;
  /**
   * Resolves when the first values from Skerry have been handled: with null if they are active, and otherwise with the
   * reason. It also resolves with a reason on `close()`.
   */
  readonly synced: Promise<string | null>;
  /** Returns from a candidate to the last good stored version, unregisters, and stops. If the source was a function, this also closes its client. */
  close(): Promise<void>;
}
