import { setTimeout as delay } from 'node:timers/promises';
import { TimeoutError, type NatsConnection } from '@nats-io/transport-node';
import { watchSilence, type SilenceOptions } from './silence.ts';

/** The library forgets a request after this time, which includes pauses of this process. {@link watchResponse} normally ends the wait long before. */
export const requestLifetimeMs = 60_000;

/**
 * Resolves when a response can no longer be queued on this node's connection. The server's pong follows all data in both
 * directions. A request that was queued has only just left the server then, so the same time passes once more.
 */
export async function drained(connection: NatsConnection, extraMsMax: number): Promise<void> {
  const startMs = performance.now();
  await connection.flush().catch(() => {});
  await delay(Math.min(extraMsMax, performance.now() - startMs), undefined, { ref: false });
}

/**
 * Like `watchSilence`, but does not blame the responder while this node's own connection is congested or stalled. The
 * connector ends a connection that stays silent.
 */
export function watchResponse(connection: NatsConnection, options: SilenceOptions): () => void {
  const { limitMs, received = () => 0, onSilence } = options;
  let isCanceled = false;
  const start = (): (() => void) => watchSilence({ ...options, onSilence: () => void confirm() });
  let cancel = start();

  async function confirm(): Promise<void> {
    const before = received();
    await drained(connection, limitMs());
    if (isCanceled) return;
    if (received() === before) onSilence();
    else cancel = start();
  }

  return () => {
    isCanceled = true;
    cancel();
  };
}

/** Rejects with a `TimeoutError` if {@link watchResponse} gives up on the response. */
export function responseOf<T>(connection: NatsConnection, response: Promise<T>, limitMs: () => number): Promise<T> {
  return new Promise((resolve, reject) => {
    const cancel = watchResponse(connection, { limitMs, onSilence: () => reject(new TimeoutError()) });
    void response.then(resolve, reject).finally(cancel);
  });
}
