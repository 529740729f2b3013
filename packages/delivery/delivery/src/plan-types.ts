import type { Violation } from '@skerry/client';
import type { ChangeRule, PrefixSchema } from '@skerry/delivery-records';
import type { EncryptionFormat } from '@skerry/protocol';
import type { ApplyRecord, Attribution } from './record.ts';

/** The content of each file, by its path below the directory. The prefix and the path make the key. */
export type Files = ReadonlyMap<string, Uint8Array>;

/** A key as it was read. */
export interface StoredValue {
  /** Null if the key holds another type than a register. */
  readonly value: Uint8Array | null;
  /** For another type than a register, it includes a digest of the content, so that it can guard a delete. */
  readonly version: string;
  /** Consul's flags, which an update preserves. */
  readonly flags?: string;
  /** The value's deadline, in milliseconds since the Unix epoch. An apply gives none, so a deadline is drift. */
  readonly expiresAtMs?: number;
}

/** One key to write. Together, the changes of a plan are all that its transaction needs besides the record. */
export interface KeyChange {
  readonly key: string;
  /** Null deletes the key. */
  readonly value: Uint8Array | null;
  /** The version that the change replaces, or null if the key does not exist. */
  readonly version: string | null;
  readonly flags?: string;
}

/**
 * - `create`, `update`, `delete`: an apply writes the key.
 * - `drift`: the key was changed outside of an apply, and its file, or the removal of its file, would replace that change.
 * - `orphan`: the key stays, because its file is excluded, or is gone and the plan does not prune.
 */
export type Action = 'create' | 'update' | 'delete' | 'drift' | 'orphan';

/** A key whose stored value differs from its file. */
export interface PlanEntry {
  readonly key: string;
  readonly action: Action;
  /** Null if the key does not exist. */
  readonly stored: StoredValue | null;
  /** Present if `stored` is null because the value has expired. It can still return, until it is replaced or deleted. */
  readonly expired?: true;
  /** Null if the file is gone. */
  readonly file: Uint8Array | null;
  /** True if a schema marks the values of the key as secret. The plan still contains them. */
  readonly secret: boolean;
  /** Present if git ignores the file. The entry is then secret, and no option prints its values. */
  readonly generated?: true;
  /** Present if the file or the stored value holds a private key. The entry is then secret, and no option prints its values. */
  readonly hasPrivateKey?: true;
  /** Present if the node has a schema for the key. */
  readonly hasSchema?: true;
  /** The format in which the values should be encrypted. Only `markEncrypted` sets it. */
  readonly encryption?: EncryptionFormat;
  /** True if a problem of the plan says why the file is not encrypted. Only `markEncrypted` sets it. */
  readonly isRefused?: boolean;
  /** For drift, the last change of the key. It is null if the history does not have that change. */
  readonly changedBy: Attribution | null;
}

/**
 * Why a file is refused although it can be read. Later releases may add reasons.
 * - `submodule`: a submodule is absent, unreadable, or at another commit than its repository records.
 * - `sparse-checkout`, `not-checked-out`: git has left out the path, or all files of the repository.
 * - `unmerged`: the path has a conflict, or an unfinished merge or rebase has changed it.
 * - `placeholder`: the file stands in for its content, as an LFS pointer does.
 * - `hidden-edit`: the file differs from the commit, but git was told not to look at it.
 * - `ignored-secret`: git ignores the file or does not track it, and it looks like a secret.
 * - `plaintext`: a file that should be encrypted is not, wholly or in part, such as a private key.
 */
export type ProblemReason =
  | 'submodule'
  | 'sparse-checkout'
  | 'not-checked-out'
  | 'unmerged'
  | 'placeholder'
  | 'hidden-edit'
  | 'ignored-secret'
  | 'plaintext';

/** A reason why a plan cannot be applied. */
export interface Problem {
  readonly key: string;
  /** Names the key and the cause. It never quotes a secret value. */
  readonly message: string;
  /** Set if the file violates a schema. */
  readonly violation?: Violation;
  readonly reason?: ProblemReason;
}

/** The replacement of the schemas of a prefix. */
export interface SchemaChange {
  readonly stored: readonly PrefixSchema[];
  /** The version of the stored record, or null if there is none. */
  readonly version: string | null;
  /** An empty list deletes the record. */
  readonly wanted: readonly PrefixSchema[];
}

/** A protection, or a freeze that has not ended. Its message is untrusted text. */
export interface PlanRule {
  readonly rule: ChangeRule;
  /** The changed or drifted keys that it covers. */
  readonly keys: readonly string[];
}

/** The comparison of a directory with the keys under a prefix and with their apply record. */
export interface Plan {
  readonly prefix: string;
  /** The region that was read. */
  readonly region: string | null;
  /** True if that region had not caught up, so that the plan may lack recent writes. */
  readonly behind: boolean;
  /** Sorted by key. */
  readonly entries: readonly PlanEntry[];
  /** The hashes of the files that equal their stored values, by path. */
  readonly unchanged: ReadonlyMap<string, string>;
  /** The number of keys under the prefix that have no file and were never recorded. */
  readonly unmanaged: number;
  /** Those keys, sorted. */
  readonly unmanagedKeys?: readonly string[];
  /** Present if an apply replaces the schemas of the prefix, together with its keys. */
  readonly schemas?: SchemaChange;
  readonly problems: readonly Problem[];
  /** Present if protections or freezes cover a change. */
  readonly rules?: readonly PlanRule[];
  /** Sentences about files that can be applied, but are not what they seem. */
  readonly warnings?: readonly string[];
  /** The last apply, or null if there was none. */
  readonly record: ApplyRecord | null;
  readonly recordVersion: string | null;
}
