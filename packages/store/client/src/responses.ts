/*
 * The responses of the calls, narrowed to what each call can return. Each is a `Response`. The parameter `B` is the call's option
 * `blocking`, because only `blocking: false` returns a timeout instead of throwing it.
 */
import type { Stamp } from '@skerry/crdt';
import type { Response } from './types.ts';

/** The type of the option `blocking`. */
export type Blocking = boolean | undefined;

/** The options `O` of a call whose response depends on `blocking`. */
export type WithBlocking<O, B extends Blocking> = O & { readonly blocking?: B };

/** `T` if the call may have `blocking: false`, and otherwise nothing. */
export type IfNonBlocking<B extends Blocking, T> = B extends false ? T : never;

/** A response that has arrived before the deadline. */
export interface InTime {
  readonly timeout: false;
  readonly region: string;
}

/** The response `R`, whose `timeout` can be true only with `blocking: false`. */
export type Timed<R, B extends Blocking = undefined> = R & (InTime | IfNonBlocking<B, { readonly timeout: true }>);

/** A completed call, with the value `V` and the version `Version`. Either type includes null only if the field can be null. */
export interface Done<V, Version extends string | null = string> extends Response<V> {
  readonly valid: true;
  readonly timeout: false;
  readonly value: V;
  readonly version: Version;
  readonly stamp: Version extends string ? Stamp : null;
  /** It is absent for a read, and for a write with `consistent: false`, which has a `receipt` instead. */
  readonly outcome?: 'applied';
  readonly region: string;
}

/** A write that has a quorum and has taken effect. */
export interface Applied<V, Version extends string | null = string> extends Done<V, Version> {
  readonly outcome: 'applied';
}

/** A write whose condition did not hold. `value` and `version` are those of the key, and null if it does not exist. */
export interface Refused<V> extends Response<V> {
  readonly valid: false;
  readonly timeout: false;
  readonly outcome: 'refused';
  readonly region: string;
}

/** A call whose deadline passed before it had a result. */
export interface TimedOut extends Response<never> {
  readonly valid: false;
  readonly timeout: true;
  readonly outcome?: 'notApplied' | 'undecided';
}

/** The write `R`, which has its outcome, but whose deadline passed while it waited for other `regions`. */
export type Unconfirmed<R> =
  R extends Response<infer V>
    ? Omit<R, 'valid' | 'timeout' | 'value'> & {
        readonly valid: false;
        readonly timeout: true;
        readonly value: V | null;
      }
    : never;

/** The response to a read. It has both a value and a version, or neither if the key does not exist. */
export type Read<V, B extends Blocking = undefined> = Done<V> | Done<null, null> | IfNonBlocking<B, TimedOut>;

/** The response to a write whose definite results are `R`. */
export type Written<R, B extends Blocking = undefined> = R | IfNonBlocking<B, TimedOut | Unconfirmed<R>>;
