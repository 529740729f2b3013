import { isTombstone, valueStamp, valueVersion } from '@skerry/crdt';
import type { ReplicaId } from '@skerry/base';
import { hasRule } from '../legacy/replay-rules.ts';
import { commandId, type CommandId } from '../retries/command-id.ts';
import { recordFeature, revisionsFeature } from '../upgrades/features.ts';
import { restoreGap, revisionByClock } from './meta.ts';
import { purgedKeysLayout, type PurgedKey } from './purged-key.ts';
import { trim, upkeepStepBytes, upkeepStepChunks } from './trimming.ts';
import { valueAt, type ChangeDefinitions, type WriteDefinitions, type Machine } from '../machine.ts';
import { bool, count, replica, text } from '../encoding/record.ts';
import { deleteIfHidden } from '../expiry/expired-values.ts';
import { firstRevisionOf, chunkNamePrefix, type DecodedChunk } from './change-log.ts';
import { decodeChunk } from './chunk.ts';

/** The client writes that erase or hide past revisions. */
export type PurgeCommand =
  /** Erases the key's past values, here and in every other region. */
  | { readonly kind: 'purge'; readonly id: CommandId; readonly key: string }
  /** Hides the revisions below `revision` from the front ends, and erases nothing. */
  | { readonly kind: 'compact'; readonly id: CommandId; readonly revision: number };

/**
 * The commands that maintain the history. `bytesMax` and `ageMs` are the leader's settings, so that every replica uses
 * the same limits.
 */
export type HistoryCommand =
  | {
      readonly kind: 'historySwitch';
      readonly generation: number;
      readonly isEnabled: boolean;
      readonly bytesMax: number;
    }
  /** One step of trimming, and one of scrubbing. */
  | { readonly kind: 'historyUpkeep'; readonly ageMs: number; readonly bytesMax: number }
  /** Applies the purges of another region, which arrived by anti-entropy. */
  | { readonly kind: 'adoptPurges'; readonly purges: readonly PurgedKey[] }
  /**
   * Skips the revisions that the region may have used before it was restored. It applies only if the current region log
   * is `origin`.
   */
  | { readonly kind: 'historyRestored'; readonly origin: ReplicaId };

export const purgeCommands: WriteDefinitions<PurgeCommand> = {
  purge: {
    code: 80,
    fields: { id: commandId, key: text },
    answer(machine, { key }) {
      const { values, header } = machine;
      // An expired value is a past value for the caller, so it must not stay in backups or return.
      deleteIfHidden(machine, key);
      const current = valueAt(machine, key);
      const below = current === null ? values.nextStamp() : valueStamp(current);
      recordFeature(revisionsFeature, header);
      values.purge([{ key, below }]);
      values.own.purge({ key, below });
      return { kind: 'applied', stamp: current === null || isTombstone(current) ? null : valueVersion(current) };
    },
  },
  compact: {
    code: 84,
    fields: { id: commandId, revision: count },
    answer({ header }, { revision }) {
      const meta = header.history;
      recordFeature(revisionsFeature, header);
      if (revision > meta.revision) return { kind: 'compact', verdict: 'future', revision: meta.revision };
      // As in etcd, revision 0 is accepted as long as nothing is compacted.
      const isCompacted = meta.compactedRevision > 0 && revision <= meta.compactedRevision;
      if (!isCompacted) meta.compactedRevision = revision;
      return { kind: 'compact', verdict: isCompacted ? 'compacted' : 'applied', revision: meta.revision };
    },
  },
};

export const historyCommands: ChangeDefinitions<HistoryCommand> = {
  historySwitch: {
    code: 81,
    fields: { generation: count, isEnabled: bool, bytesMax: count },
    apply({ header, values }, { generation, isEnabled, bytesMax }) {
      const { meta, log, floors } = values.history;
      if (generation <= meta.generation) return;
      recordFeature(revisionsFeature, header);
      log.flush();
      // Do this even if history is already on: a partition that missed a switch must drop the history that the other
      // partitions have dropped.
      if (isEnabled) meta.baseRevision = ++meta.revision;
      const isComplete = meta.generation === 0 && header.context.isEmpty;
      Object.assign(meta, { generation, isEnabled, bytesMax, oldestRevision: meta.revision });
      if (isEnabled) meta.baseMs = log.time.wallMs;
      meta.oldestMs = isComplete ? 0 : log.time.wallMs;
      floors.clear();
    },
  },
  historyUpkeep: {
    code: 82,
    fields: { ageMs: count, bytesMax: count },
    apply(machine, { ageMs, bytesMax }) {
      const { history: keyHistory } = machine.values;
      keyHistory.log.flush();
      keyHistory.meta.bytesMax = bytesMax;
      scrub(machine);
      trim(keyHistory, { horizonMs: machine.header.clusterMs - ageMs });
    },
  },
  adoptPurges: {
    code: 89,
    fields: { purges: purgedKeysLayout },
    apply({ values, owns }, { purges }) {
      values.purge(purges.filter((purge) => owns(purge.key) && !values.history.purges.covers(purge)));
    },
  },
  historyRestored: {
    code: 83,
    fields: { origin: replica },
    apply({ header, values }, { origin }) {
      if (origin !== header.origin) return;
      const { meta, log } = values.history;
      const before = meta.revision;
      meta.revision += restoreGap;
      if (hasRule(header.clusterVersion, 'revisionsSkipToClock')) {
        meta.revision = Math.max(meta.revision, revisionByClock(log.time.wallMs));
        header.revisionBeforeRestore = before;
      }
      meta.compactedRevision = meta.restoredRevision = meta.revision;
    },
  },
};

/** Continues the pass that erases purged values, and the changes of keys that a split has moved to another partition. */
function scrub(machine: Machine): void {
  const { meta, log, purges } = machine.values.history;
  if (meta.scrubsDone >= meta.scrubsWanted) return;
  if (meta.scrubbedTo === '') meta.scrubUntil = meta.revision;
  const chunks: DecodedChunk[] = [];
  let bytesRead = 0;
  for (const { name, bytes } of log.chunksAfter(meta.scrubbedTo || chunkNamePrefix(meta.firstStored))) {
    if (firstRevisionOf(name) > meta.scrubUntil || bytesRead >= upkeepStepBytes || chunks.length >= upkeepStepChunks)
      break;
    chunks.push({ name, chunk: decodeChunk(bytes), length: bytes.length });
    bytesRead += bytes.length;
  }
  for (const one of chunks) scrubChunk(machine, one);
  meta.scrubbedTo = chunks.at(-1)?.name ?? '';
  if (chunks.length > 0) return;
  meta.scrubsDone++;
  purges.dropOldest();
  if (meta.scrubsDone >= meta.scrubsWanted) log.samples.drop(({ key }) => !machine.owns(key));
}

function scrubChunk({ values, owns }: Machine, stored: DecodedChunk): void {
  const { log, purges } = values.history;
  const { changes } = stored.chunk;
  const kept = changes.filter(({ key }) => owns(key));
  const isPurged = kept.some(({ key, previous }) => purges.redact(key, previous) !== previous);
  if (!isPurged && kept.length === changes.length) return;
  const redacted = kept.map((change) => ({ ...change, previous: purges.redact(change.key, change.previous) }));
  log.rewrite(stored, redacted);
}
