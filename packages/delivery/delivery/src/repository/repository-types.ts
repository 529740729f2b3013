import type { PrefixSchema } from '@skerry/delivery-records';
import type { PlainFormat, Violation } from '@skerry/protocol';
import type { Files, Problem } from '../plan-types.ts';
import type { Amount, Stage } from '../rollout/records/settings.ts';

/** The rollout options of a manifest or of the command line. An absent option has its default. */
export interface RolloutChoices {
  /** Without stages, or with an empty list, changes are applied directly. */
  readonly stages?: readonly Stage[] | undefined;
  readonly bakeMs?: number | undefined;
  readonly deadlineMs?: number | undefined;
  readonly tolerate?: Amount | undefined;
  /** A shell command. Variables are not substituted in it, because the name of a directory must never reach a shell. */
  readonly gate?: string | undefined;
  readonly hold?: boolean | undefined;
  readonly untested?: 'warn' | 'refuse' | undefined;
  readonly includeUnhealthy?: boolean | undefined;
  readonly minInstances?: number | undefined;
}

/** A schema of a target, and the file that it came from. */
export interface TargetSchema extends PrefixSchema {
  /** Relative to the manifest. Null if the schema checks only the syntax. */
  readonly file: string | null;
}

/** One prefix and all that the repository says about it. Paths are those below the prefix, unless a field says otherwise. */
export interface Target {
  readonly prefix: string;
  /** Targets run in the order of these numbers, and those with the same number may run together. */
  readonly entry: number;
  /** An entry that replaces a generated target has that target's variables. */
  readonly variables: Readonly<Record<string, string>>;
  /** The files of all directories in `from`, where a later directory replaces a file of the same name. */
  readonly files: Files;
  /** The file that each path came from, relative to the manifest. */
  readonly sources: ReadonlyMap<string, string>;
  /** The directories in `from` after substitution, relative to the manifest, including those that do not exist. */
  readonly directories: readonly string[];
  readonly prune: boolean;
  /** Sorted by pattern. */
  readonly schemas: readonly TargetSchema[];
  readonly rollout: RolloutChoices;
  /** The manifest's `rollout.minInstances`, whatever the flags of this run are. The apply record keeps it for the monitoring. */
  readonly statedInstances?: number | undefined;
  /**
   * Files that cannot be read or stored, files that must be encrypted but are not, and names that clash. Schema
   * violations are not included.
   */
  readonly problems: readonly Problem[];
  /** The paths whose files git ignores. No plan prints their content. */
  readonly generated?: ReadonlySet<string>;
  /** The paths whose files hold a private key. No plan prints their content either. */
  readonly privateKeys?: ReadonlySet<string>;
  /** True of a path that the option `generated` matches, which is stored although it looks like an unencrypted secret. */
  readonly isDeclared?: (path: string) => boolean;
  /** Sentences about files that git has converted. */
  readonly warnings?: readonly string[];
  /** The paths of executable files. The store keeps no modes. */
  readonly executables: readonly string[];
  /** True of a path that `exclude` leaves out, or whose file cannot be used. Its key is never pruned. */
  readonly isExcluded: (path: string) => boolean;
  /** True of a path that matches `unmanaged`. */
  readonly isUnmanaged: (path: string) => boolean;
  /** True if one of `schemas` marks the path as secret, if its file must be encrypted, or if it is the plain form of an encrypted file. */
  readonly isSecret: (path: string) => boolean;
  /** The syntax in which `check` parses the path. It is null if the file must not be parsed, and undefined if the manifest does not say. */
  readonly formatOf?: (path: string) => PlainFormat | null | undefined;
  /**
   * Checks a value against `schemas` as a node would, and its syntax if the extension names a format and `unchecked` does not match. With
   * `secret`, or if the path is secret, no message quotes the value. A syntax check without a schema has the empty name. The name of
   * an encrypted file replaces all of these checks with the check of its encryption.
   */
  readonly check: (path: string, value: Uint8Array, options?: { readonly secret?: boolean }) => readonly Violation[];
}

/** A manifest, and the files of its selected targets. */
export interface Repository {
  /** The absolute path of the manifest. */
  readonly file: string;
  /** The selected targets, sorted by entry and then by prefix. */
  readonly targets: readonly Target[];
  /** The patterns in `schemas` that match no file of any target, which is usually a typo. It is empty unless all targets are selected. */
  readonly unusedPatterns: readonly string[];
  /** Describes the patterns that match less than they seem to. It is absent if there are none. */
  readonly patternWarnings?: readonly string[];
  /** Why git could not compare the files with the commit, although they are in a checkout. */
  readonly gitProblem?: string;
  /** Returns those of the files that git ignores. They are relative to the manifest, and need not exist. Each call runs git. */
  readonly findIgnored?: (files: readonly string[]) => ReadonlySet<string>;
  /** True if the manifest has a target with this prefix, selected or not. */
  readonly hasTarget: (prefix: string) => boolean;
  /** True if `only` selects the prefix, and an entry with variables would generate it if its directory existed, but no target has it. */
  readonly isAbandoned: (prefix: string) => boolean;
}

/** Options for `readRepository`. They are the flags that override the manifest. */
export interface RepositoryOptions {
  /** Selects the targets whose prefix matches one of these patterns. By default, all are selected. */
  readonly only?: readonly string[] | undefined;
  readonly prune?: boolean | undefined;
  /** Patterns as in `.gitignore`. They add to those of the manifest. */
  readonly exclude?: readonly string[] | undefined;
  readonly bytes?: boolean | undefined;
  /** Patterns that add to `generated` in the manifest. */
  readonly generated?: readonly string[] | undefined;
  /** Each option that is present replaces that of every target. */
  readonly rollout?: RolloutChoices | undefined;
  /** Reads no target, and accepts an entry whose directories were deleted. The result serves only `planRemoval`. */
  readonly forRemoval?: boolean | undefined;
  /** The cluster's limit on a value. The default is 512 KiB. */
  readonly valueBytesMax?: number | undefined;
  /** Called with the number of files read so far. */
  readonly onProgress?: ((count: number) => void) | undefined;
}
