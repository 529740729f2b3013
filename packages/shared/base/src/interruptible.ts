/** The part of an `AbortSignal` that this module uses. The package has the types of neither Node.js nor browsers. */
interface Signal {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

declare const AbortController: new () => { readonly signal: Signal; abort(reason?: unknown): void };

/**
 * Returns a generator that ends as soon as its reader leaves. `generate` gets a copy of the options, whose `signal` also
 * aborts at that moment, and must stop waiting when it does.
 *
 * A plain generator queues `return()` and `throw()` behind a pending `next()`. A stream that is destroyed while it waits
 * for an event would therefore keep its watch open until the next event, which may never come.
 */
export function interruptible<Options extends { readonly signal?: Signal | undefined }, T>(
  options: Options,
  generate: (options: Options) => AsyncIterable<T>,
): AsyncGenerator<T, void, undefined> {
  const controller = new AbortController();
  let hasLeft = false;
  async function* run(): AsyncGenerator<T, void, undefined> {
    const { signal } = options;
    if (signal != null && typeof signal.addEventListener !== 'function')
      throw new TypeError(`signal: expected an AbortSignal, got ${typeof signal}`);
    const forward = (): void => controller.abort(signal?.reason);
    if (signal?.aborted === true) forward();
    signal?.addEventListener('abort', forward);
    try {
      yield* generate({ ...options, signal: controller.signal });
    } catch (error) {
      // The reader caused this error by leaving, so its pending `next()` only reports the end.
      if (!hasLeft) throw error;
    } finally {
      signal?.removeEventListener('abort', forward);
    }
  }
  const generator = run();
  const finish = generator.return.bind(generator);
  generator.return = (value) => {
    hasLeft = true;
    controller.abort();
    return finish(value);
  };
  generator.throw = async (error: unknown) => {
    await generator.return();
    throw error;
  };
  return generator;
}
