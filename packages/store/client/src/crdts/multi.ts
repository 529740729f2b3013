import { checkKinds } from '../arguments.ts';
import { textOrBytes, viewOf, Handle, type TypedCalls, type ViewOf } from './typed.ts';
import type { Blocking, Timed, WithBlocking } from '../responses.ts';
import type { Followed, FollowOptions, Form, ReadOptions, Response, UpdateOptions, ValueOf } from '../types.ts';
import { responseOf, toBytes, type KeyResult } from '../values.ts';

/** The concurrently written values of a multi-value register. */
export interface Concurrent<V> {
  /** The values. */
  readonly values: readonly V[];
  /** An opaque string. Pass it to `set()` to replace exactly these values. */
  readonly context: string;
}

/** Options for {@link Multi.set}. */
export interface MultiSetOptions extends UpdateOptions {
  /**
   * The `context` of an earlier read. The write replaces the values that this read returned. Without a context, the
   * write replaces nothing and adds a concurrent value.
   */
  readonly context?: string | null | undefined;
}

/** The response of a multi-value register. `values` is empty if the key does not exist or `valid` is false. */
export type MultiResponse<V> = Omit<Response, 'value'> & {
  /** All concurrent values. */
  readonly values: readonly V[];
  /** An opaque string, or null if there are no values. Pass it to `set()` to replace exactly these values. */
  readonly context: string | null;
};

/**
 * A multi-value register, which keeps all concurrently written values until a client that has read them replaces them.
 */
export class Multi<F extends Form> extends Handle<'multiRegister'> {
  readonly #form: F;

  constructor(calls: TypedCalls, key: string, form: F) {
    super(calls, key, 'multiRegister');
    checkKinds({ as: form });
    this.#form = form;
  }

  /** Reads all concurrent values and their context. */
  get<B extends Blocking = undefined>(
    options?: WithBlocking<ReadOptions, B>,
  ): Promise<Timed<MultiResponse<ValueOf<F>>, B>>;
  async get(options: ReadOptions = {}): Promise<MultiResponse<ValueOf<F>>> {
    return this.#responseOf(await this.read(options));
  }

  /** Writes a value that replaces the values identified by `context`, and returns the resulting values. */
  set<B extends Blocking = undefined>(
    value: string | Uint8Array,
    options?: WithBlocking<MultiSetOptions, B>,
  ): Promise<Timed<MultiResponse<ValueOf<F>>, B>>;
  async set(
    value: string | Uint8Array,
    { context = null, ...options }: MultiSetOptions = {},
  ): Promise<MultiResponse<ValueOf<F>>> {
    checkKinds({ context });
    return this.#responseOf(await this.update({ type: 'multiRegister', value: toBytes(value), context }, options));
  }

  /** Yields the current values, and the new values after each change. */
  watch(options: FollowOptions = {}): AsyncGenerator<Followed<Concurrent<ValueOf<F>>>, void, undefined> {
    return this.follow(options, (view) => this.#shown(view));
  }

  #responseOf(answer: KeyResult): MultiResponse<ValueOf<F>> {
    const view = viewOf(answer, 'multiRegister');
    const { value: _, ...response } = responseOf(answer, null);
    return { ...response, ...(view === null ? { values: [], context: null } : this.#shown(view)) };
  }

  #shown({ values, context }: ViewOf<'multiRegister'>): Concurrent<ValueOf<F>> {
    return { values: values.map(textOrBytes(this.#form)), context };
  }
}
