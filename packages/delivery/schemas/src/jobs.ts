import type { ValueFormat, Violation } from '@skerry/protocol';

/* The messages between a node and its validation workers. */

/** Limits of CPU time. */
export interface TimeLimits {
  /** The limit for compiling one schema. */
  readonly compileMs: number;
  /** The limit for parsing one value, in all of its formats. */
  readonly parseMs: number;
  /** The limit for checking one parsed value against all of its schemas. */
  readonly workMs: number;
}

export interface Check {
  readonly name: string;
  readonly format: ValueFormat;
  /** A hash of the JSON Schema's text. Null checks only the syntax. */
  readonly schemaId: string | null;
}

export interface JobValue {
  /** Its extension gives the syntax of a SOPS file. */
  readonly key: string;
  readonly bytes: Uint8Array;
  readonly checks: readonly Check[];
  readonly secret: boolean;
}

export interface ValidateJob {
  readonly kind: 'validate';
  readonly values: readonly JobValue[];
  /** The schema texts, by `schemaId`. The node sends them only after a cache miss in the worker. */
  readonly texts: ReadonlyMap<string, string>;
  readonly limits: TimeLimits;
}

export interface CompileJob {
  readonly kind: 'compile';
  readonly text: string;
  readonly limitMs: number;
  /** If set, the result is kept for the checks with this ID. */
  readonly schemaId?: string;
}

export type ValidationJob = ValidateJob | CompileJob;

/** The worker got too little CPU time to reach a verdict. */
export interface Starved {
  readonly kind: 'starved';
}

/** Why a value has no verdict. */
export type Interruption =
  | { readonly kind: 'missingSchema' }
  | Starved
  | { readonly kind: 'timedOut'; readonly limit: keyof TimeLimits; readonly schema: string };

export interface ValidateResult {
  /**
   * The violations of the job's first values. A worker may return before the last value, so that other callers are not
   * delayed.
   */
  readonly violations: readonly (readonly Violation[])[];
  /** Why the next value has no verdict, if its validation was interrupted. */
  readonly interruption: Interruption | null;
}

export type CompileResult =
  | { readonly kind: 'done'; readonly problem: string | null }
  | { readonly kind: 'timedOut' }
  | Starved;
