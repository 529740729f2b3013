import { compareBytes } from '@skerry/base';
import { checkKinds } from '../arguments.ts';
import { textOrBytes, viewOf, Handle, type TypedCalls } from './typed.ts';
import type { Blocking, Done, IfNonBlocking, Read, TimedOut, WithBlocking, Written } from '../responses.ts';
import type {
  Followed,
  FollowOptions,
  Form,
  ReadOptions,
  Response,
  UpdateOptions,
  ValueOf,
  WriteResponse,
} from '../types.ts';
import { responseOf, toBytes } from '../values.ts';

/** An add-wins set: if an element is added and removed concurrently, it stays in the set. */
export class SetOf<F extends Form> extends Handle<'set'> {
  readonly #form: F;

  constructor(calls: TypedCalls, key: string, form: F) {
    super(calls, key, 'set');
    checkKinds({ as: form });
    this.#form = form;
  }

  /** Adds an element, creating the set if it does not exist. */
  add<B extends Blocking = undefined>(
    element: string | Uint8Array,
    options?: WithBlocking<UpdateOptions, B>,
  ): Promise<Written<Done<null>, B>>;
  add(element: string | Uint8Array, options: UpdateOptions = {}): Promise<WriteResponse> {
    return this.#change('add', element, options);
  }

  /** Removes an element. A concurrent add of the same element wins over this call. */
  remove<B extends Blocking = undefined>(
    element: string | Uint8Array,
    options?: WithBlocking<UpdateOptions, B>,
  ): Promise<Written<Done<null, string | null>, B>>;
  remove(element: string | Uint8Array, options: UpdateOptions = {}): Promise<WriteResponse> {
    return this.#change('remove', element, options);
  }

  /**
   * Checks whether the set contains the element, by reading the whole set. `value` is false if the key does not exist,
   * and null only if `valid` is false.
   */
  has<B extends Blocking = undefined>(
    element: string | Uint8Array,
    options?: WithBlocking<ReadOptions, B>,
  ): Promise<Done<boolean, string | null> | IfNonBlocking<B, TimedOut>>;
  async has(element: string | Uint8Array, options: ReadOptions = {}): Promise<Response<boolean>> {
    const bytes = toBytes(element, 'element');
    const answer = await this.read(options);
    const elements = viewOf(answer, 'set')?.elements ?? [];
    return responseOf(answer, answer.valid ? elements.some((each) => compareBytes(each, bytes) === 0) : null);
  }

  /** Reads all elements, sorted by their bytes. `value` is null if the key does not exist. */
  values<B extends Blocking = undefined>(
    options?: WithBlocking<ReadOptions, B>,
  ): Promise<Read<readonly ValueOf<F>[], B>>;
  async values(options: ReadOptions = {}): Promise<Response<readonly ValueOf<F>[]>> {
    const answer = await this.read(options);
    return responseOf(answer, viewOf(answer, 'set')?.elements.map(textOrBytes(this.#form)) ?? null);
  }

  /** Yields all elements now, and again after each change. */
  watch(options: FollowOptions = {}): AsyncGenerator<Followed<readonly ValueOf<F>[]>, void, undefined> {
    return this.follow(options, ({ elements }) => elements.map(textOrBytes(this.#form)));
  }

  async #change(action: 'add' | 'remove', given: string | Uint8Array, options: UpdateOptions): Promise<WriteResponse> {
    const element = toBytes(given, 'element');
    return responseOf<never>(await this.update({ type: 'set', action, element }, options), null);
  }
}
