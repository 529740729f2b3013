import type { Client, SkerryError } from '@skerry/client';
import type { Format } from '../values/entries.ts';
import type { RolloutOptions } from '../instance-types.ts';
import type { ConfigIssue, StandardSchema } from '../values/schema.ts';
import type { Decrypt } from '../values/secrets.ts';

/** The parts of a client that {@link bindConfig} uses without the option `rollout`. */
export type ConfigClient = Pick<Client, 'watchWhole' | 'close' | 'cluster' | 'onWrongCluster' | 'home'>;
/**
 * A client, or a function that connects one. You remain responsible for closing a client that you pass. A function is
 * retried until it succeeds, and {@link Config.close} closes its client.
 */
export type ConfigSource = ConfigClient | (() => Promise<ConfigClient>);

/** Options for {@link bindConfig}. Specify exactly one of `key` and `prefix`. */
export interface ConfigOptions<T> {
  /** Binds one key. The schema receives its value, or undefined if the key does not exist. */
  readonly key?: string | undefined;
  /**
   * Binds all keys with this prefix. The schema receives an object with one property per key, without the prefix. In a
   * list, a key under a later prefix replaces the key of the same name under an earlier one. `{region}`, here and in
   * `key`, stands for the client's home region, also during a failover.
   */
  readonly prefix?: string | readonly string[] | undefined;
  /** The schema that validates the configuration, such as a zod, valibot or arktype schema. */
  readonly schema: StandardSchema<T>;
  /** How register values are parsed. The default is `'json'`. */
  readonly format?: Format | undefined;
  /**
   * The path of a file that caches the last valid configuration, so that the application can start while the cluster is
   * unreachable. By default, there is no cache.
   */
  readonly cache?: string | undefined;
  /**
   * Decrypts the keys named `NAME.age` and `NAME.sops.EXT`, which the schema then receives as `NAME` and `NAME.EXT`. Prefixes are
   * merged by those names, and the cache holds the ciphertext. A failure counts as invalid configuration, and is retried.
   * With this option, problems and reports leave out the text of parsers, the schema, this function and the health check.
   */
  readonly decrypt?: Decrypt | undefined;
  /** The time limit of each call of `decrypt`, in milliseconds. The default is 30000. */
  readonly decryptTimeoutMs?: number | undefined;
  /**
   * If false, the binding follows what a local read of its node returns, so a write with `consistent: false` takes effect without a
   * quorum. The key returns to its stored value if that write loses. The cache holds only committed values. The default is true.
   */
  readonly consistent?: boolean | undefined;
  /** Registers the binding as an instance that takes part in staged rollouts. This needs a complete client. */
  readonly rollout?: RolloutOptions | undefined;
  /** How long `bindConfig()` waits for the cluster before it tries the cache, in milliseconds. The default is 3000. */
  readonly startTimeoutMs?: number | undefined;
  /** Aborts `bindConfig()`. It has no effect once the configuration has loaded. */
  readonly signal?: AbortSignal | undefined;
  /** A listener as for {@link Config.onProblem}, which also receives the problems that occur during startup. */
  readonly onProblem?: ((problem: ConfigProblem) => void) | undefined;
}

/** Identifies the values of a configuration. Log it with each change, and export it as the labels of a metric. */
export interface ConfigVersion {
  /** A short hexadecimal digest of the names and values, as in an instance's report. */
  readonly digest: string;
  /** The version of the newest stored write or delete, or null if there is none. Pass it to `skerry changes --key-version`. */
  readonly keyVersion: string | null;
  /** The rollout if the values are a candidate, and otherwise null. Pass it to `skerry changes --rollout`. */
  readonly rollout: string | null;
  /** Set with `consistent: false` while some values come from pending writes, which `keyVersion` does not cover. */
  readonly pending?: true;
}

/** A problem with loading or updating the configuration. */
export interface ConfigProblem {
  /**
   * The kind of problem.
   * - `invalid`: the stored values fail validation, or cannot be decrypted. The last valid configuration stays in effect.
   * - `behind`: the cluster returned older values than were read before, by this process or the one that wrote the cache,
   *   for example after the loss of a region. The newer values stay in effect. At startup also: the region may lack data.
   * - `reset`: such values are lost for good, for example after a restore from a backup, so the stored ones took their place.
   *   It also reports that the values now come from a cluster with another name.
   * - `empty`: all keys under the prefix were deleted.
   * - `unreachable`: the cluster is unreachable, rejects the access token, or did not respond in time at startup.
   *   `code` is `WRONG_CLUSTER` if another cluster responds in its place.
   * - `cache`: the cache file cannot be read or written.
   */
  readonly kind: 'invalid' | 'behind' | 'reset' | 'empty' | 'unreachable' | 'cache';
  /** A description of the problem. */
  readonly message: string;
  /** The validation issues. The list is empty unless `kind` is `invalid`. */
  readonly issues: readonly ConfigIssue[];
  /** With the option `decrypt`, returns the issues with their original text, which can quote a secret. */
  readonly revealIssues?: () => readonly ConfigIssue[];
  /** The code of the client's error, such as `UNAUTHENTICATED`, if one caused the problem. */
  readonly code?: SkerryError['code'];
}

/** The error with which {@link bindConfig} rejects if neither the cluster nor the cache has a valid configuration. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  /** Why the configuration could not be loaded from the cluster. */
  readonly kind: ConfigProblem['kind'];
  /** The validation issues. The list is empty unless `kind` is `invalid`. */
  readonly issues: readonly ConfigIssue[];
  /** With the option `decrypt`, returns the issues with their original text, which can quote a secret. */
  declare readonly revealIssues?: () => readonly ConfigIssue[];

  constructor({ kind, message, issues, revealIssues }: ConfigProblem) {
    super(message);
    this.kind = kind;
    this.issues = issues;
    if (revealIssues !== undefined) this.revealIssues = revealIssues;
  }
}
