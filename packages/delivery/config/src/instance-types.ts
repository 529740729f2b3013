import type { Client, Runtime, SkerryError } from '@skerry/client';
import type { WaitCause, WaitReason } from '@skerry/delivery-records';
import type { EncryptionFormat } from '@skerry/protocol';
import type { Decrypt } from './values/secrets.ts';

/** The parts of a client that an instance uses. */
export type InstanceClient = Pick<
  Client,
  | 'watch'
  | 'close'
  | 'home'
  | 'lease'
  | 'get'
  | 'list'
  | 'set'
  | 'runtime'
  | 'connection'
  | 'watchWhole'
  | 'inRegion'
  | 'failover'
  | 'cluster'
  | 'onWrongCluster'
  | 'delete'
  | 'regions'
>;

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
  /**
   * Present if `decrypt` applies to some of the values: all values again, with the plaintext of each encrypted one under its
   * decrypted name. The other fields describe the ciphertext, so only this one must be kept out of caches and logs.
   */
  readonly decrypted?: ReadonlyMap<string, Uint8Array> | undefined;
  /** A short hexadecimal digest of the names and values, as in the instance's report. */
  readonly digest: string;
  /** See {@link InstanceStatus.keyVersion}. */
  readonly keyVersion: string | null;
  /** The rollout if this is a candidate, which must not outlast the process. It is null for stored values. */
  readonly rollout: string | null;
  /** Set if some values come from pending writes. Like a candidate, such a version must not be saved, and has no `memory`. */
  readonly pending?: true;
  /**
   * What the instance knows about stored values: their cluster, its session token, and the versions of its keys and recent deletes. Save this
   * opaque text atomically with the values, and pass it to the next process as `memory`. It is empty for a candidate.
   */
  readonly memory: string;
}

/** What an instance runs, and how that is going. */
export interface InstanceStatus {
  /** The digest of the active version, or null if none is active. */
  readonly version: string | null;
  /**
   * The version of the newest stored write or delete in the active version, or null if there is none or it is unknown.
   * `skerry changes --key-version` shows who made that change.
   */
  readonly keyVersion: string | null;
  /** The rollout whose candidate is active, or null. */
  readonly rollout: string | null;
  /** Set if the active version includes pending writes, which `keyVersion` does not cover. */
  readonly pending?: true;
  /** `baking` lasts until the first health check passes, and on a candidate until the bake time has passed. */
  readonly state: 'baking' | 'healthy' | 'unhealthy';
  /** Why the instance is unhealthy, or null. */
  readonly reason: string | null;
  /**
   * A notice for operators that is not a failure: the instance holds values that its region lacks, or has repaired this
   * version, or delays a switch, or runs `initial`.
   */
  readonly note: string | null;
  /** Why a switch that is due has not begun. This and the following fields appear only with a budget. */
  readonly waiting?: WaitReason;
  /** The more precise reason, if there is one. */
  readonly waitCause?: WaitCause;
  /** The instance holds a restart slot. */
  readonly hasSlot?: true;
  /** The instance is switching, or its version has neither started nor timed out yet. */
  readonly starting?: true;
  /** The latest switch needed a slot, and was made without one for lack of a connection or a quorum. */
  readonly withoutSlot?: true;
}

/** Describes a process that the caller of `followPrefix` supervises. `activate` must start it whenever it is not running. */
export interface CommandOptions {
  /** How long to wait for Skerry before the first start uses `initial`, in milliseconds. */
  readonly waitMs: number;
  /** How long `activate` may need to stop the process, in milliseconds. A stage adds it to its deadline. */
  readonly stopTimeoutMs: number;
  /**
   * Whether the process is running. The follower asks after `activate` has failed, and retries for as long as a running process is
   * healthy. By default, the process counts as stopped then.
   */
  readonly isRunning?: (() => boolean) | undefined;
  /**
   * Called once if the process is down and the follower will not start it: it exited after its version had started, or no version
   * is left to start. The follower then runs no more steps, and `close()` stores no stop notice.
   */
  readonly onEnd: (reason: string) => void;
}

/** Options for applications that a switch restarts. */
export interface RestartOptions {
  /**
   * After a switch, missed health checks do not count until one passes, or until this many milliseconds have passed. The default is
   * 60000 with `command`, and otherwise 0.
   */
  readonly startTimeoutMs?: number | undefined;
  /**
   * The budget: how many instances of the prefix may restart at a time. The default is 1 with `command`, and otherwise there is no
   * budget. Without `command`, a budget needs `health`. With a budget, `keep` receives a version only after it has started, and
   * `activate` must not save it.
   */
  readonly maxUnavailable?: number | undefined;
  /** With a budget, a version has started once its health checks have passed for this many milliseconds. The default is 10000. */
  readonly minHealthyMs?: number | undefined;
  /**
   * How long an instance without a connection or a quorum waits for a slot, in milliseconds. It then switches at a random moment within ten
   * times as long. The backoff after a failed start grows from a third of this time to ten times as long. The default is 30000.
   */
  readonly patienceMs?: number | undefined;
  /**
   * Set this if `activate` starts a process. The first start then uses the stored values, and `initial` only if they do not arrive or
   * do not start. A version without keys fails its check, and `close()` does not return from a candidate.
   */
  readonly command?: CommandOptions | undefined;
}

/** A problem of an instance. The instance continues, and retries what can be retried. */
export interface InstanceProblem {
  /**
   * The kind of problem.
   * - `unreachable`: the prefix cannot be followed. `code` is `FORBIDDEN` if the token does not cover all of it, and
   *   `WRONG_CLUSTER` if another cluster responds. The latter makes the instance unhealthy until its own cluster is back.
   * - `behind`: the node may lack data, or lacks values that the instance holds.
   * - `reset`: the instance gave up values that are lost for good, for example after a restore from a backup.
   * - `empty`: all keys were deleted, and the instance follows.
   * - `repair`: `verify` found damage, so the version is activated again.
   * - `report`: the instance cannot register or report, so it takes no part in rollouts.
   * - `check`, `activate`, `keep`: that step failed on stored values.
   * - `candidate`: a candidate failed, and the instance returns to stored values.
   * - `start`: a stored version did not start, and the instance returns to the last good one.
   * - `slot`: the instance cannot claim a restart slot, or switches without one.
   */
  readonly kind:
    | 'unreachable'
    | 'behind'
    | 'reset'
    | 'empty'
    | 'repair'
    | 'report'
    | 'check'
    | 'activate'
    | 'keep'
    | 'candidate'
    | 'start'
    | 'slot';
  /** A description of the problem. */
  readonly message: string;
  /** The code of the client's error, if one caused the problem. */
  readonly code?: SkerryError['code'];
}

/**
 * Options for `followPrefix(source, options)`, which returns a {@link PrefixFollower} immediately.
 *
 * The steps `check`, `activate`, `keep`, `withdraw` and `verify` run one at a time, and changes that arrive meanwhile are combined. A step fails
 * by throwing, and must limit its own duration.
 */
export interface FollowPrefixOptions extends RolloutOptions, RestartOptions {
  /**
   * Directories of the prefix to merge, such as `['default', '{region}']`. A key in a later directory replaces the key of the same
   * name in an earlier one, and `{region}` stands for the client's home region. By default, the whole prefix is followed.
   */
  readonly layers?: readonly string[] | undefined;
  /**
   * The stored values that an earlier process saved last. They are activated first, without a check and without waiting for
   * Skerry. Without `memory`, they stay until a node that is not behind has returned a state that is not empty.
   */
  readonly initial?: ReadonlyMap<string, Uint8Array> | undefined;
  /**
   * Describes `initial`, such as `the cache of Monday`. Until Skerry confirms or replaces those values, the status names them
   * and the cause in its `note`, and is unhealthy if Skerry refuses the instance.
   */
  readonly initialName?: string | undefined;
  /**
   * Makes `initial` a fallback, for values that the application does not have yet. They are activated only if Skerry has not responded
   * within this time, if reading fails, or if the stored values fail. They are discarded if all keys were deleted. It has no effect with `command`.
   */
  readonly initialWaitMs?: number | undefined;
  /**
   * The {@link PrefixVersion.memory} that was saved with `initial`. It keeps the instance from going back to older values after a
   * restart. Pass it even if the values are lost or damaged.
   */
  readonly memory?: string | undefined;
  /**
   * If true, the follower rejects a cluster with another name than the one that its values come from. If `memory` has no name,
   * because release 0.5 wrote it, the follower rejects a cluster that knows nothing of those values. The default is false.
   */
  readonly keepCluster?: boolean | undefined;
  /**
   * Decrypts the values named `NAME.age` and `NAME.sops.EXT` before the check, for {@link PrefixVersion.decrypted}. Layers are then
   * merged by the decrypted names. A value that the instance already holds is not decrypted again. A failure counts as a failed
   * check, and its message is reported, so it must not quote the value. Like a step, the function must limit its own duration.
   */
  readonly decrypt?: Decrypt | undefined;
  /** The formats that `decrypt` handles. Other encrypted values stay as they are. The default is both. */
  readonly decryptFormats?: readonly EncryptionFormat[] | undefined;
  /** The plaintext of encrypted values of `initial`, by their stored names. These values are not decrypted again. */
  readonly initialPlaintext?: ReadonlyMap<string, Uint8Array> | undefined;
  /** If false, the follower also activates the pending writes of its node, which needs no quorum. The default is true. */
  readonly consistent?: boolean | undefined;
  /** If false, the follower neither registers nor runs candidates. The default is true. */
  readonly register?: boolean | undefined;
  /**
   * Checks a new version. The last good stored version is not checked again. A failure on stored values is retried with a backoff.
   * `signal` aborts if the version is withdrawn.
   */
  readonly check?: ((version: PrefixVersion, signal: AbortSignal) => void | Promise<void>) | undefined;
  /**
   * Switches to a version and reloads. A failure on stored values is retried with a backoff. The values can equal those
   * in use: after a start, a failure or damage, and when a key changes only its type. `signal` aborts on `close()`.
   * To never go back after a crash, save stored values and their memory before the switch.
   */
  readonly activate: (version: PrefixVersion, signal: AbortSignal) => void | Promise<void>;
  /**
   * With a budget, returns false if a switch to this checked version does not restart the application, and so needs no slot. One
   * instance must then survive the switch for `minHealthyMs`, and the others follow together. By default, every switch restarts the application.
   */
  readonly restarts?: ((version: PrefixVersion) => boolean) | undefined;
  /**
   * Saves checked stored values as the next process's `initial` and `memory`, and as the version to return to. It follows the
   * activation of stored values, a promotion, and a change of the memory alone. While a candidate runs, it receives each new
   * stored version without an activation, unless the instance has a budget. It never receives a candidate or pending writes. A failure is retried with a backoff.
   */
  readonly keep?: ((version: PrefixVersion) => void | Promise<void>) | undefined;
  /**
   * Removes the active candidate from the application when there is no good stored version to return to. This happens
   * only in a rollout that includes unhealthy instances. Afterwards no version is active, and the instance is
   * unhealthy. A failure is retried with a backoff.
   */
  readonly withdraw?: (() => void | Promise<void>) | undefined;
  /**
   * Compares the active version with what is really installed, and returns a description of the damage, or null if there is none.
   * After damage, the version is activated again, and a candidate's bake starts over.
   */
  readonly verify?: ((version: PrefixVersion) => string | null | Promise<string | null>) | undefined;
  /** The time between calls of `verify`, in milliseconds. The default is 3000. */
  readonly verifyIntervalMs?: number | undefined;
  /** Called when the status changes. */
  readonly onStatus?: ((status: InstanceStatus) => void) | undefined;
  /** Called with each problem. */
  readonly onProblem?: ((problem: InstanceProblem) => void) | undefined;
  /** Called when a problem of the kind `behind` or `report` has ended, with that kind and a message that says so. */
  readonly onResolved?: ((resolved: Pick<InstanceProblem, 'kind' | 'message'>) => void) | undefined;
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
  /**
   * Reports that the process of `command` has exited by itself. On a candidate, or before a version has started, that version has failed,
   * and the follower returns from it. Otherwise the follower calls {@link CommandOptions.onEnd}.
   */
  exited(reason: string): void;
  /**
   * Returns from a candidate to the last good stored version, unregisters, and stops. A rollout then replaces the instance, unless the
   * latest health check of its candidate missed. If the source was a function, this also closes its client.
   */
  close(): Promise<void>;
}
