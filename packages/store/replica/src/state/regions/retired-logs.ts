import { crc32, type ReplicaId } from '@skerry/base';
import type { StateHeader } from '../header.ts';
import { encoded } from '../encoding/record.ts';
import type { Values } from '../values/values.ts';
import type { RetiredLogs } from './departure-records.ts';
import { originState, type OriginPosition } from './region-log.ts';
import { positionsLayout, type Positions } from './region-record.ts';

/*
 * A partition *retires* an ended log once all regions hold the same position in it. The log stays in `header.origins`, but it is left
 * out of beats, pulls, position reports and new session tokens, and is no longer stored with every write.
 *
 * Leaving it out loses nothing, because the partition writes an entry to its own log that *requires* the final position. No region
 * applies that entry earlier, so any position past the entry implies the retired log, even for a region that is added or restored later.
 *
 * A region that returns from an eviction may have more of the log. Its next entry then revives the log, which retires again later.
 */

const checksums: WeakMap<RetiredLogs, number> = new WeakMap();

export function isRetired({ retired }: Pick<StateHeader, 'retired'>, log: ReplicaId): boolean {
  return retired?.logs.has(log) === true;
}

export function withoutRetired(header: StateHeader, positions: Positions): Positions {
  return header.retired === undefined ? positions : new Map([...positions].filter(([log]) => !isRetired(header, log)));
}

/** Equal in two regions if they have retired the same logs at the same positions. It is 0 without retired logs. */
export function retiredChecksum({ retired, origins }: StateHeader): number {
  if (retired === undefined || retired.logs.size === 0) return 0;
  const known = checksums.get(retired);
  if (known !== undefined) return known;
  const positions = new Map(Array.from(retired.logs, (log) => [log, origins.get(log)?.applied ?? 0] as const));
  const checksum = crc32(encoded(positionsLayout, positions));
  checksums.set(retired, checksum);
  return checksum;
}

/** The caller has checked that all regions have reached these positions. */
export function retireLogs(header: StateHeader, values: Values, logs: readonly OriginPosition[]): void {
  if (logs.length === 0) return;
  for (const { origin, region, applied } of logs) {
    values.log.clear(origin);
    header.origins.set(origin, { ...originState(region, applied), ended: true });
  }
  setRetired(header, {
    logs: new Set([...(header.retired?.logs ?? []), ...logs.map(({ origin }) => origin)]),
    dots: header.context.clone(),
  });
  header.stable &&= withoutRetired(header, header.stable);
  values.own.require(new Map(logs.map(({ origin, applied }) => [origin, applied])));
}

/** Call before the position in a log rises. */
export function reviveLog(header: StateHeader, log: ReplicaId): void {
  const { retired } = header;
  if (retired?.logs.has(log) !== true) return;
  setRetired(header, { ...retired, logs: new Set([...retired.logs].filter((one) => one !== log)) });
}

function setRetired(header: StateHeader, retired: RetiredLogs): void {
  const all = new Map(header.origins);
  header.retired = retired;
  header.origins.clear();
  for (const log of [...retired.logs, ...all.keys()]) {
    const state = all.get(log);
    if (state !== undefined) header.origins.set(log, state);
  }
}
