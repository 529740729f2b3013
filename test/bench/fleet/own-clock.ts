import { randomInt } from 'node:crypto';
import { pathToFileURL } from 'node:url';
import type { Client, ConnectOptions, Host } from '@skerry/client';
import type { Target } from '../sessions/session.ts';
import { clientLibrary } from '../sessions/skerry.ts';

/**
 * Connects a client whose monotonic clock has a random origin, as in a process of its own. Clients that share one clock could align
 * their renewals by it, which those of a real fleet cannot.
 */
export async function connectWithOwnClock(target: Pick<Target, 'library'>, options: ConnectOptions): Promise<Client> {
  const { connectWith } = await clientLibrary(target);
  const sockets = new URL('socket-node.js', pathToFileURL(target.library ?? ''));
  const { socketOpener } = (await import(sockets.href)) as { socketOpener: (options: object) => Host['openSocket'] };
  const originMs = 3_600_000 * Math.random();
  const host: Host = {
    nowMs: () => originMs + performance.now(),
    setTimer: (delayMs, run) => {
      const timer = setTimeout(run, Math.ceil(delayMs));
      return () => clearTimeout(timer);
    },
    endOfTurn: (run) => void setImmediate(run),
    random: { uint32: () => randomInt(2 ** 32) },
    openSocket: socketOpener({ tls: options.tls, accessToken: options.accessToken }),
  };
  return connectWith(host, options);
}
