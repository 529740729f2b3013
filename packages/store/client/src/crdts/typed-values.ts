import { BoundedCounter } from './bounded-counter.ts';
import { Counter } from './counter.ts';
import { Flag } from './flag.ts';
import { MapOf, type MapFields } from './map-of.ts';
import { Multi } from './multi.ts';
import { SetOf } from './set-of.ts';
import type { TypedCalls } from './typed.ts';
import { formNames, noNames } from '../option-names.ts';
import { checkOptions } from '../unknown-options.ts';
import type { Form } from '../types.ts';
import { checkKey } from '../values.ts';

export { BoundedCounter, type Left } from './bounded-counter.ts';
export { Counter } from './counter.ts';
export { Flag } from './flag.ts';
export { MapOf, type MapFields } from './map-of.ts';
export { Multi, type Concurrent, type MultiResponse, type MultiSetOptions } from './multi.ts';
export { SetOf } from './set-of.ts';

/**
 * The client's handles to the CRDT value types. Calls on a handle reject with `WRONG_TYPE` if the key holds a different
 * type.
 */
export abstract class TypedValues {
  protected abstract readonly typed: TypedCalls;

  /** Returns a handle to the counter at `key`. Concurrent additions are summed. */
  counter(key: string): Counter;
  counter(key: string, misplaced?: unknown): Counter {
    checkOptions('counter()', misplaced, noNames);
    return new Counter(this.typed, checkKey(key), 'counter');
  }

  /** Returns a handle to the bounded counter at `key`, which never drops below 0, even across regions. */
  boundedCounter(key: string): BoundedCounter;
  boundedCounter(key: string, misplaced?: unknown): BoundedCounter {
    checkOptions('boundedCounter()', misplaced, noNames);
    return new BoundedCounter(this.typed, checkKey(key), 'boundedCounter');
  }

  /**
   * Returns a handle to the set at `key`. An add wins over a concurrent remove. Elements are returned as strings, or as
   * bytes with `as: 'bytes'`. To write a plain value, use `set()`.
   */
  setOf<F extends Form = 'text'>(key: string, options: { readonly as?: F | undefined } = {}): SetOf<F> {
    checkOptions('setOf()', options, formNames);
    const { as = 'text' as F } = options;
    return new SetOf(this.typed, checkKey(key), as);
  }

  /** Returns a handle to the map at `key`, whose fields hold JSON values and merge separately. Nothing checks the fields against `T`. */
  map<T extends object = MapFields>(key: string): MapOf<T>;
  map<T extends object>(key: string, misplaced?: unknown): MapOf<T> {
    checkOptions('map()', misplaced, noNames);
    return new MapOf(this.typed, checkKey(key));
  }

  /** Returns a handle to the flag at `key`. An enable wins over a concurrent disable. */
  flag(key: string): Flag;
  flag(key: string, misplaced?: unknown): Flag {
    checkOptions('flag()', misplaced, noNames);
    return new Flag(this.typed, checkKey(key), 'flag');
  }

  /** Returns a handle to the multi-value register at `key`, which keeps all concurrently written values. */
  multi<F extends Form = 'text'>(key: string, options: { readonly as?: F | undefined } = {}): Multi<F> {
    checkOptions('multi()', options, formNames);
    const { as = 'text' as F } = options;
    return new Multi(this.typed, checkKey(key), as);
  }
}
