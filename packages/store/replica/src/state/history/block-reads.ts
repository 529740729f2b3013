import { inInterval, type KeyInterval } from '@skerry/api';
import type { Machine } from '../machine.ts';
import { viewKeyRecord } from '../values/key-record.ts';
import { hasHistory } from './history.ts';
import { scanInterval, storageRangeOf } from './interval-reader.ts';
import { keysPerBlock, type KeyChange, type Measurement } from './key-blocks.ts';
import type { Steps } from './reader.ts';

/* Builds the index of `key-blocks.ts`, and reads through it. Each read has the same result without the index. */

type Interval = Required<KeyInterval>;

const stepBytes = 256 * 1_024;

/** Takes one small step in building the index. Call it between two log entries. */
export function buildBlocks(machine: Machine): void {
  machine.values.history.blocks.step((interval) => measureStart(machine, interval));
}

function measureStart({ store, keys, values: { history } }: Machine, interval: Interval): Measurement {
  let [count, scanned, bytes] = [0, 0, 0];
  let latest: KeyChange = { key: interval.key, revision: 0 };
  let next: string | null = null;
  for (const { key: name, value } of store.scan(storageRangeOf(keys, interval))) {
    const key = name.slice(keys.userFrom.length);
    if (scanned++ === keysPerBlock || bytes >= stepBytes) {
      next = key;
      break;
    }
    bytes += value.length;
    if (!hasHistory(key)) continue;
    const record = viewKeyRecord(value);
    const version = history.versionOf(key, record);
    if (version !== null) count++;
    const revision = (version ?? record.revisions)?.modRevision ?? 0;
    if (revision > latest.revision) latest = { key, revision };
  }
  for (const marker of history.removals.markersIn({ key: interval.key, end: next ?? interval.end }))
    if (marker.revision > latest.revision) latest = marker;
  return { count, latest, next };
}

/** Yields the registers of an interval at the latest revision, as groups that were either scanned or counted by the index. */
export function* registerCountsIn(
  machine: Machine,
  interval: Interval,
): Generator<{ readonly count: number; readonly isScanned: boolean }, void, undefined> {
  const { blocks, meta } = machine.values.history;
  for (const piece of blocks.piecesOf(interval)) {
    if (piece.count !== null) yield { count: piece.count, isScanned: false };
    else
      for (const state of scanInterval(machine, piece, { revision: meta.revision, isWithoutValues: true }))
        if (state !== undefined) yield { count: 1, isScanned: true };
  }
}

/**
 * The latest revision of a write or deletion under a prefix that has a key. A change during a pause may count too. Markers move only
 * to shorter prefixes, so the descending order of the pieces misses none.
 */
export function* lastChangeUnder(machine: Machine, prefix: Interval): Steps<number> {
  const { blocks, removals, meta } = machine.values.history;
  let latest = 0;
  const onChange = (revision: number): void => void (latest = Math.max(latest, revision));
  for (const piece of blocks.piecesOf(prefix)) {
    const known = piece.latestOfBlock;
    if (known !== null && (known.revision <= latest || inInterval(known.key, prefix))) {
      onChange(known.revision);
      continue;
    }
    const scan = { revision: meta.revision, isWithoutValues: true, onDeletion: onChange };
    for (const state of scanInterval(machine, piece, scan)) {
      if (state === undefined) yield;
      else onChange(state.modRevision);
    }
    onChange(yield* removals.latestMarkerIn(piece));
  }
  return latest;
}
