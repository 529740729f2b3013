import type { ValueFormat, Violation } from '@skerry/protocol';

/** A schema as a node holds it. A change replaces the object, so its identity can be the key of a cache. */
export interface Schema {
  readonly name: string;
  /** Set if the schema belongs to the record of this prefix, and absent if an operator set it. */
  readonly prefix?: string;
  /** The patterns of the keys that it applies to. They start with `prefix`, which is literal text. */
  readonly keys: readonly string[];
  /** If null, the key's extension determines the format. */
  readonly format: ValueFormat | null;
  /** The JSON Schema as it was written, in JSON or YAML. Null checks only the syntax. */
  readonly schema: string | null;
  readonly secret: boolean;
}

/** A value, and all schemas that apply to its key. */
export interface Candidate {
  readonly key: string;
  readonly value: Uint8Array;
  readonly schemas: readonly Schema[];
  /** True if any schema of the key is secret, even one that is not among `schemas`. */
  readonly secret: boolean;
}

export interface ValidationOptions {
  /** Callers are served round-robin, so that the slow values of one do not delay the others. Compared by identity. */
  readonly caller: unknown;
  /** Work that has not started is dropped if this returns false. */
  readonly isWanted: () => boolean;
}

/** The node could not run the validation at this time. The value may be valid or invalid. */
export interface Unavailable {
  readonly kind: 'error';
  readonly code: 'OVERLOADED' | 'STOPPING';
  readonly detail: string;
}

/** A server's validator runs outside the event loop, within limits on time and memory. The promises never reject. */
export interface Validator {
  /** The violations of each candidate, in order. A value that exceeds a limit has a violation with the rule `limit`. */
  validate(
    candidates: readonly Candidate[],
    options: ValidationOptions,
  ): Promise<{ readonly kind: 'done'; readonly violations: readonly (readonly Violation[])[] } | Unavailable>;
  /** `problem` explains why the text cannot be used as a JSON Schema, and is null if it can. */
  compile(
    text: string,
    options: ValidationOptions,
  ): Promise<{ readonly kind: 'done'; readonly problem: string | null } | Unavailable>;
  stop(): void;
}
