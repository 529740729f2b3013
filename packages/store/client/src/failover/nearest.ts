import type { RegionId } from '@skerry/base';
import type { GivenRegion } from '../connection/directory.ts';
import type { Host } from '../host.ts';
import type { LinkOptions } from '../connection/link.ts';
import { probe, type Probed } from '../connection/probe.ts';
import { isNearer } from './ranking.ts';

/** The number of pings per region. Several are needed to distinguish a distant region from a briefly busy one. */
export const pingCount = 5;
/**
 * The number of round trips allowed for connecting, the handshake and the pings. A nearer region finishes within this
 * many round trips of the connected region.
 */
const roundTripsMax = 10;
/** Extra time that allows for delays in a busy process. */
const busyMs = 50;

interface Trips {
  readonly leastMs: number;
  readonly mostMs: number;
}

export interface Candidates {
  /** The region that is connected. */
  readonly current: RegionId;
  /** Pings the connected region over the existing connection. */
  readonly measure: (done: (roundTripMs: number) => void) => void;
  readonly others: readonly GivenRegion[];
  /** Returns the regions in the order in which the caller listed their endpoints. */
  readonly order: () => readonly RegionId[];
  readonly onProbed: (url: string, probed: Probed) => void;
}

/**
 * Selects the nearest of the regions in the endpoint list. Among regions at a similar distance, the first in the list
 * wins.
 *
 * A later region wins only if its slowest ping is faster than the earlier region's fastest ping. Pings are occasionally
 * slow on a busy machine, and two applications with the same endpoints should choose the same home region.
 *
 * A region that is listed before the connected region has `openTimeoutMs` to respond. The other regions have only as
 * long as a nearer region could need.
 */
export function nearestOf(
  { host, options }: { readonly host: Host; readonly options: LinkOptions },
  { current, measure, others, order, onProbed }: Candidates,
): Promise<RegionId> {
  const trips = new Map<RegionId, Trips>();
  const note = (region: RegionId, ...tookMs: readonly number[]): void => {
    const { leastMs, mostMs } = trips.get(region) ?? { leastMs: Number.POSITIVE_INFINITY, mostMs: 0 };
    trips.set(region, { leastMs: Math.min(leastMs, ...tookMs), mostMs: Math.max(mostMs, ...tookMs) });
  };
  return new Promise((resolve) => {
    const startMs = host.nowMs();
    const cancels = new Map<GivenRegion, () => void>();
    let left = others.length + 1;
    let cancelTimer = (): void => {};
    let ended = false;
    const end = (): void => {
      if (ended) return;
      ended = true;
      cancelTimer();
      for (const cancel of cancels.values()) cancel();
      const [first = current, ...rest] = order().filter((region) => trips.has(region));
      const tripsOf = (region: RegionId): Trips => trips.get(region) as Trips;
      resolve(
        rest.reduce((best, region) => (isNearer(tripsOf(region).mostMs, tripsOf(best).leastMs) ? region : best), first),
      );
    };
    /**
     * The number of preferred regions that are still being measured: the connected region, and those listed before it.
     */
    let preferredLeft = 1 + others.filter(({ isPreferred }) => isPreferred).length;
    const done = (isPreferred: boolean): void => {
      if (isPreferred) preferredLeft--;
      if (--left === 0) end();
      if (ended || preferredLeft > 0) return;
      cancelTimer();
      const untilMs = startMs + roundTripsMax * (trips.get(current) as Trips).leastMs + busyMs;
      cancelTimer = host.setTimer(Math.max(0, untilMs - host.nowMs()), end);
    };
    const ping = (count: number): void => {
      measure((roundTripMs) => {
        note(current, roundTripMs);
        if (count > 1) ping(count - 1);
        else done(true);
      });
    };
    const ask = (given: GivenRegion, at: number): void => {
      const url = given.urls[at];
      if (url === undefined) {
        done(given.isPreferred);
        return;
      }
      const cancel = probe({ host, url, options, pings: pingCount }, (probed) => {
        cancels.delete(given);
        if (probed === null) {
          ask(given, at + 1);
          return;
        }
        onProbed(url, probed);
        note(probed.welcome.region, probed.roundTripMs, probed.slowestMs);
        done(given.isPreferred);
      });
      cancels.set(given, cancel);
    };
    cancelTimer = host.setTimer(options.openTimeoutMs, end);
    ping(pingCount);
    for (const given of others) ask(given, 0);
  });
}
