import type { RegionStatus } from '@skerry/protocol';
import { pause } from '../../shared/base/pause.ts';
import type { AdminConnection } from '../../shared/cluster/admin.ts';
import { visible } from '../../shared/output/format.ts';
import type { Invocation } from '../../shared/invocation/command.ts';
import { behind } from '../../shared/regions/figures.ts';
import { requestOwnRegion } from '../../shared/regions/own-region.ts';

/** The response of `GET /admin/regions/NAME/leased-keys`. */
interface LeasedKeys {
  readonly count: number;
  readonly keys: readonly string[];
  readonly complete: boolean;
}

/** An eviction during an outage must not wait long for its preview. */
const previewMsMax = 4_000;

/** A region that has stopped is shown as down within 3 s. */
const relayCheck = { count: 14, intervalMs: 250 };

/**
 * Reads the regions, and waits briefly while `name` is shown as indirect. A region that has just stopped looks the same,
 * because the others still report their links to it.
 */
export async function regionsOnceSettled(
  { db, terminal }: Invocation,
  name: string,
  read: () => Promise<readonly RegionStatus[]>,
): Promise<readonly RegionStatus[]> {
  for (let count = 0; ; count++) {
    const regions = await read();
    const isIndirect = regions.some(({ region, indirect }) => region === name && indirect !== undefined);
    if (!isIndirect || count === relayCheck.count) return regions;
    await pause(db.runtime, relayCheck.intervalMs, terminal.interrupted);
  }
}

/** What evicting `target` loses and frees, as lines of text. */
export async function evictionPreview(
  target: RegionStatus,
  regions: readonly RegionStatus[],
  connection: AdminConnection,
): Promise<string> {
  const { region, state, indirect } = target;
  const signal = AbortSignal.any([connection.signal, AbortSignal.timeout(previewMsMax)]);
  const leased = await requestOwnRegion(
    regions,
    { path: `/admin/regions/${region}/leased-keys` },
    { ...connection, signal },
  ).then(
    (body) => describeLeased(body as LeasedKeys),
    (error: Error) => `unknown (${visible(error.message)})`,
  );
  const missing =
    state === 'up'
      ? `${behind(target)}, which will still arrive`
      : `${behind(target)} known, and any that it made since it was last reachable. They are lost unless it returns with its data`;
  const reach =
    indirect === undefined
      ? 'reachable'
      : `alive, and reachable through ${indirect.via.join(', ')}; only the direct link is down`;
  return [
    state === 'up'
      ? `${region} is ${reach}. It will rejoin by itself within seconds, and its lock holders may still be running.`
      : `${region} is ${state === 'down' ? 'unreachable' : 'already evicted'}.`,
    `  Its writes that have not arrived here: ${missing}.`,
    `  Its locks and other leased keys, which are deleted: ${leased}.`,
    '  Its shares of bounded counters are unavailable until it returns, and lost if it never does.',
    '',
  ].join('\n');
}

function describeLeased({ count, keys, complete }: LeasedKeys): string {
  const names = [...keys.map((key) => visible(key)), ...(count > keys.length ? ['…'] : [])];
  return `${complete ? '' : 'at least '}${count}${count === 0 ? '' : ` (${names.join(', ')})`}`;
}
