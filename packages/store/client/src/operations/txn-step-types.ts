/*
 * The types of transactions that use data types. They extend `Txn` and `TxnResponse` instead of widening them, because released
 * applications narrow those types exhaustively.
 */
import type { Left } from '../crdts/bounded-counter.ts';
import type { Concurrent } from '../crdts/multi.ts';
import type { Blocking, IfNonBlocking } from '../responses.ts';
import type { ExpiryOptions, View } from '../types.ts';
import type { TxnAction, TxnCompare, TxnResponse } from './txn-types.ts';

type Amount = number | bigint;
type Element = string | Uint8Array;

/** The `value` of a step's result, for each `type` that a step can read. */
export interface TxnValues {
  readonly register: string;
  readonly counter: bigint;
  readonly boundedCounter: Left;
  readonly set: readonly string[];
  readonly flag: boolean;
  readonly multiRegister: Concurrent<string>;
  readonly map: Readonly<Record<string, unknown>>;
  /** `read()` loads the content. */
  readonly document: Extract<View, { readonly type: 'document' }>;
}

/** A step that reads or updates a data type. Its first field holds the key. An update keeps the deadline, unless it gives one. */
export type TypedTxnStep =
  | { readonly read: string; readonly type: keyof TxnValues }
  | { readonly boundedCounter: string; readonly add: Amount }
  /** Only `then` can take. */
  | { readonly boundedCounter: string; readonly take: Amount }
  | ((
      | { readonly counter: string; readonly add: Amount }
      | { readonly counter: string; readonly reset: true }
      | { readonly setOf: string; readonly add: Element }
      | { readonly setOf: string; readonly remove: Element }
      | { readonly flag: string; readonly enabled: boolean }
      | { readonly multi: string; readonly value: Element; readonly context?: string | null | undefined }
      | { readonly map: string; readonly update: object }
      | { readonly map: string; readonly remove: string | readonly string[] }
    ) &
      ExpiryOptions);

/** Any step of a transaction. */
export type TxnStep = TxnAction | TypedTxnStep;

type Steps = readonly TxnStep[];

/** A transaction whose steps can use every data type. Each step sees the effects of the earlier ones. */
export interface TypedTxn<Then extends Steps = Steps, Else extends Steps = Steps> {
  /** The conditions, all of which must hold. */
  readonly if?: readonly TxnCompare[] | undefined;
  /** The steps to run if all conditions hold, and this region's shares cover their takes. */
  readonly then?: Then | undefined;
  /** The steps to run otherwise. */
  readonly else?: Else | undefined;
}

/** The type of the value that each kind of update returns. The other types can be large, so only a `read` step returns them. */
interface UpdateValues extends Pick<TxnValues, 'counter' | 'boundedCounter' | 'flag'> {
  readonly multi: never;
  readonly setOf: never;
  readonly map: never;
}

type ValueOfStep<Step> = Step extends TxnAction
  ? string
  : Step extends { readonly type: infer Type extends keyof TxnValues }
    ? TxnValues[Type]
    : UpdateValues[keyof Step & keyof UpdateValues];

/** The result of one step. `value` is null if the key does not exist, or if the caller may not read it. */
export type TxnResult<Step extends TxnStep = TxnStep> = Omit<TxnResponse['results'][number], 'value'> & {
  readonly value: ValueOfStep<Step> | null;
};

type ResultsOf<Branch extends Steps> = { readonly [At in keyof Branch]: TxnResult<Branch[At]> };

/** The response to a {@link TypedTxn}. Check `succeeded` to get the types of one branch's results. */
export type TypedTxnResponse<
  Then extends Steps = Steps,
  Else extends Steps = Steps,
  B extends Blocking = Blocking,
> = Omit<TxnResponse, 'succeeded' | 'results'> & {
  /** The bounded counters whose share in this region did not cover the takes of `then`. The region has requested more of them. */
  readonly short: readonly string[];
} & (
    | { readonly succeeded: true; readonly results: ResultsOf<Then> }
    | { readonly succeeded: false; readonly results: ResultsOf<Else> | IfNonBlocking<B, readonly []> }
  );

/** Excludes a transaction without typed steps from an overload, so that its response is a plain `TxnResponse`. */
export type WithTypedStep<Step> = [Step] extends [TxnAction] ? never : unknown;
