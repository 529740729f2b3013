import type { WelcomeMessage } from '@skerry/protocol';
import type { Host } from '../host.ts';
import { acceptedDialMs } from './keepalive.ts';
import { Link, type LinkOptions } from './link.ts';

export interface Probed {
  readonly welcome: WelcomeMessage;
  /** The shortest round trip of the pings after the handshake. */
  readonly roundTripMs: number;
  /** The longest round trip of those pings. */
  readonly slowestMs: number;
}

interface ProbeOptions {
  readonly host: Host;
  readonly url: string;
  readonly options: LinkOptions;
  readonly pings?: number;
  /** If present, a probe that a node has accepted stays open after `openTimeoutMs`, and calls this function instead. */
  readonly onSlow?: () => void;
}

/**
 * Connects to a node, pings it `pings` times, and disconnects. It calls `done` once, with null if the handshake or a
 * pong takes longer than `openTimeoutMs`, or if the connection fails. Returns a function that cancels the probe.
 */
export function probe(
  { host, url, options, pings = 1, onSlow }: ProbeOptions,
  done: (probed: Probed | null) => void,
): () => void {
  let ended = false;
  const end = (probed: Probed | null): void => {
    if (ended) return;
    ended = true;
    cancelTimer();
    link.close('measured');
    done(probed);
  };
  const startTimer = (): (() => void) =>
    host.setTimer(options.openTimeoutMs, () => {
      if (onSlow === undefined || !link.isAccepted) return end(null);
      cancelTimer = host.setTimer(acceptedDialMs - options.openTimeoutMs, () => end(null));
      onSlow();
    });
  let cancelTimer = startTimer();
  const link = new Link(url, {
    host,
    options,
    listener: {
      onWelcome: (welcome) => {
        const ping = (left: number, leastMs: number, mostMs: number): void => {
          cancelTimer();
          cancelTimer = startTimer();
          link.measure((took) => {
            const roundTripMs = Math.min(leastMs, took);
            const slowestMs = Math.max(mostMs, took);
            if (left > 1) ping(left - 1, roundTripMs, slowestMs);
            else end({ welcome, roundTripMs, slowestMs });
          });
        };
        ping(pings, Number.POSITIVE_INFINITY, 0);
      },
      onMessages: () => {},
      onDown: () => {
        end(null);
      },
    },
  });
  return () => {
    if (ended) return;
    ended = true;
    cancelTimer();
    link.close('not needed');
  };
}
