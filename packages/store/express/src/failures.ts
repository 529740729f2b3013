/* Keeps a failed operation from ending the process as an unhandled rejection. */

/** A promise that knows whether anybody waits for it. `await` calls `then`, because this is a subclass. */
class ObservedPromise<T> extends Promise<T> {
  isObserved = false;

  // oxlint-disable-next-line unicorn/no-thenable -- The class is a promise.
  override then<A = T, B = never>(
    onFulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    onRejected?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isObserved = true;
    return super.then(onFulfilled, onRejected);
  }
}

export function warn(error: unknown): void {
  process.emitWarning(error as Error);
}

/** A failure rejects the returned promise. If the caller has dropped that, as `req.session.destroy()` does, it is a warning. */
export function warnUnlessAwaited<T>(operation: Promise<T>): Promise<T> {
  const result = new ObservedPromise<T>((resolve) => resolve(operation));
  result.catch((error: unknown) => result.isObserved || warn(error));
  result.isObserved = false;
  return result;
}
