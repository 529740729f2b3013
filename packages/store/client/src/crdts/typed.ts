import { interruptible } from '@skerry/base';
import type { Expiry, ValueChange, ValueType, ValueView, WatchEvent } from '@skerry/protocol';
import { wrongKind } from '../arguments.ts';
import { SkerryError } from '../errors.ts';
import type { Host } from '../host.ts';
import type { Confirmation } from '../operations/call-runner.ts';
import type { CallRunner } from '../operations/call-runner.ts';
import type { Timeouts } from '../operations/timeouts.ts';
import type {
  Followed,
  FollowOptions,
  Form,
  ReadOptions,
  UpdateOptions,
  ValueOf,
  WatchBatch,
  WatchOptions,
} from '../types.ts';
import { followNames, readNames, updateNames } from '../option-names.ts';
import { checkOptions } from '../unknown-options.ts';
import { fromBytes, type KeyResult } from '../values.ts';

/** The calls of the client on which the handles of all value types are built. */
export interface TypedCalls {
  readonly host: Host;
  readonly timeouts: Timeouts;
  readonly writeInSteps: CallRunner['writeInSteps'];
  readonly read: (key: string, type: ValueType, options: ReadOptions) => Promise<KeyResult>;
  readonly update: (key: string, change: ValueChange, options: UpdateOptions) => Promise<KeyResult>;
  readonly expire: (key: string, expiry: Expiry, options: UpdateOptions) => Promise<KeyResult>;
  readonly confirm: (options: UpdateOptions) => Promise<Confirmation | null>;
  readonly watch: (key: string, options: RawWatchOptions) => AsyncGenerator<RawBatch, void, undefined>;
}

export type RawWatchOptions = Pick<WatchOptions, 'cursor' | 'consistent' | 'signal' | 'failover'>;
/** A watch batch whose values and views have not been converted from their wire form. */
export type RawBatch = Omit<WatchBatch, 'events'> & { readonly events: readonly WatchEvent[] };

export type ViewOf<T extends ValueType> = Extract<ValueView, { readonly type: T }>;

/**
 * Returns the view in a response, or null if the key does not exist. A view of another type is a protocol violation.
 */
export function viewOf<T extends ValueType>({ view }: KeyResult, type: T): ViewOf<T> | null {
  if (view === undefined) return null;
  if (view.type !== type)
    throw new SkerryError({
      code: 'MALFORMED_FRAME',
      detail: `expected a ${type}, but the node returned a ${view.type}`,
    });
  return view as ViewOf<T>;
}

export function textOrBytes<F extends Form>(form: F): (bytes: Uint8Array) => ValueOf<F> {
  return (bytes) => fromBytes(bytes, form) as ValueOf<F>;
}

/** Rejects anything but a safe integer of at least `min`. */
export function checkAmount(amount: number | bigint, min: 1 | null): number {
  if (typeof amount !== 'number' && typeof amount !== 'bigint')
    throw wrongKind('amount', 'a number or a bigint', amount);
  const whole = Number(amount);
  if (Number.isSafeInteger(whole) && (min === null || whole >= min)) return whole;
  const range = min === null ? 'within ±(2^53 - 1)' : 'from 1 to 2^53 - 1';
  throw new SkerryError({ code: 'BAD_REQUEST', detail: `the amount must be an integer ${range}, got ${amount}` });
}

/** A handle to the value of one type at one key. */
export abstract class Handle<T extends ValueType> {
  /** The key of the value. */
  readonly key: string;
  readonly #calls: TypedCalls;
  readonly #type: T;

  constructor(calls: TypedCalls, key: string, type: T) {
    this.key = key;
    this.#calls = calls;
    this.#type = type;
  }

  protected read(options: ReadOptions): Promise<KeyResult> {
    checkOptions('A read of a data type', options, readNames);
    return this.#calls.read(this.key, this.#type, options);
  }

  protected update(change: Extract<ValueChange, { type: T }>, options: UpdateOptions): Promise<KeyResult> {
    this.checkUpdate(options);
    return this.#calls.update(this.key, change, options);
  }

  protected checkUpdate(options: UpdateOptions): void {
    checkOptions('An update of a data type', options, updateNames);
  }

  /** Yields the current value, and then each new one. Rejects with `WRONG_TYPE` when the key gets another type. */
  protected follow<V>(
    options: FollowOptions,
    valueOf: (view: ViewOf<T>, region: string) => V | Promise<V>,
  ): AsyncGenerator<Followed<V>, void, undefined> {
    return interruptible(options, (own) => this.#follow(own, valueOf));
  }

  async *#follow<V>(
    { cursor, ...options }: FollowOptions,
    valueOf: (view: ViewOf<T>, region: string) => V | Promise<V>,
  ): AsyncGenerator<Followed<V>, void, undefined> {
    checkOptions('A watch of a data type', options, followNames);
    const { key } = this;
    /** True while the watch is delivering the current state and the key has not appeared in it. */
    let missing = false;
    for await (const batch of this.#calls.watch(key, { cursor: cursor ?? '', ...options })) {
      if (batch.resetBegins === true) missing = true;
      for (const { key: _, value, view, ...change } of batch.events) {
        missing = false;
        if (value !== null || (view !== undefined && view.type !== this.#type))
          throw new SkerryError({ code: 'WRONG_TYPE', detail: `${key} is now a ${view?.type ?? 'register'}` });
        const shown = view === undefined ? null : await valueOf(view as ViewOf<T>, batch.region);
        yield { value: shown, ...change, version: change.version || null, ...placeOf(batch) };
      }
      if (batch.reset === 'last' && missing) yield { value: null, version: null, ...placeOf(batch) };
      if (batch.reset !== 'more') missing = false;
    }
  }
}

function placeOf({ cursor, region, behind }: RawBatch): Pick<Followed<unknown>, 'cursor' | 'region' | 'behind'> {
  return { cursor, region, ...(behind === undefined ? {} : { behind }) };
}
