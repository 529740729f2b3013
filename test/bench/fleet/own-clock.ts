import { randomInt } from 'node:crypto';
import { pathToFileURL } from 'node:url';
import type { Client, ConnectOptions, Host } from '@skerry/client';
import type { Target } from '../sessions/session.ts';
import { clientLibrary } from '../sessions/skerry.ts';

/** The wall clocks of a fleet differ by what NTP leaves, and so do its network delays. */
const skewMsMax = 10;

/**
 * Connects a client with the clocks of a separate machine. Clients that share their clocks would align their renewals more exactly
 * than a real fleet can.
 */
export async function connectWithOwnClock(target: Pick<Target, 'library'>, options: ConnectOptions): Promise<Client> {
  const { connectWith } = await clientLibrary(target);
  const sockets = new URL('socket-node.js', pathToFileURL(target.library ?? ''));
  const { socketOpener } = (await import(sockets.href)) as { socketOpener: (options: object) => Host['openSocket'] };
  const originMs = 3_600_000 * Math.random();
  const skewMs = skewMsMax * (2 * Math.random() - 1);
  const host: Host = {
    nowMs: () => originMs + performance.now(),
    wallMs: () => Date.now() + skewMs,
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
