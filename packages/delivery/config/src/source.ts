import { messageOf } from '@skerry/base';
import { SkerryError, type Runtime } from '@skerry/client';
import { passed } from '@skerry/recipes/copy';
import { backoffMs } from './timing.ts';

interface Closable {
  close(options: { readonly force: boolean }): Promise<void>;
}

/** A client of the caller, or a function that connects one. */
export type Source<C> = C | (() => Promise<C>);

interface Following<C> {
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
  /** Uses the client until that fails. `succeeded` resets the backoff. */
  readonly follow: (client: C, succeeded: () => void) => Promise<void>;
  readonly onError: (error: unknown) => void;
}

/** Connects and calls `follow`, again after each failure, until `signal` aborts or the caller's own client is closed. */
export async function followSource<C extends Closable>(
  source: Source<C>,
  { runtime, signal, follow, onError }: Following<C>,
): Promise<void> {
  let failures = 0;
  const succeeded = (): void => {
    failures = 0;
  };
  for (; !signal.aborted; failures++) {
    let client: C | null = null;
    try {
      client = typeof source === 'function' ? await connectUnless(source, signal) : source;
      if (client === null) return;
      await follow(client, succeeded);
    } catch (error) {
      if (signal.aborted) return;
      onError(error);
      if (error instanceof SkerryError && error.code === 'CLOSED' && typeof source !== 'function') return;
    } finally {
      if (client !== null && typeof source === 'function') await client.close({ force: true });
    }
    await passed(runtime, backoffMs(failures), signal);
  }
}

/** Null if `signal` aborts first. */
async function connectUnless<C extends Closable>(connect: () => Promise<C>, signal: AbortSignal): Promise<C | null> {
  const connecting = connect();
  let onEnd = (): void => {};
  const ended = new Promise<null>((resolve) => {
    onEnd = () => resolve(null);
    signal.addEventListener('abort', onEnd);
  });
  try {
    const client = await Promise.race([connecting, ended]);
    if (client === null) connecting.then((late) => late.close({ force: true })).catch(() => {});
    return client;
  } finally {
    signal.removeEventListener('abort', onEnd);
  }
}

/** The fields of a problem that an error caused. */
export function causeOf(error: unknown): { readonly message: string; readonly code?: SkerryError['code'] } {
  // Some endpoints are down, and the others belong to another cluster.
  if (error instanceof SkerryError && error.cause instanceof SkerryError) return causeOf(error.cause);
  return { message: messageOf(error), ...(error instanceof SkerryError ? { code: error.code } : {}) };
}
