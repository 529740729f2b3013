import { timeOfVersion } from '@skerry/delivery-records';
import type { RolloutCallOptions } from '../rollout/records/store.ts';
import { gapLine, type ChangeLine } from './lines.ts';
import { historyOffLine, historyStartMs, withRestarts, writesOf } from './read-history.ts';
import { RolloutReader } from './rollout-reader.ts';
import { sourceOf, type ChangesClient, type Source } from './source.ts';
import { lineGapMsMax, writeLines, type Write } from './writes.ts';

/* Finds the changes behind the key version and the rollout ID that an instance logs and exports. */

/** Limits the memory of a search that finds nothing, and thus reads the whole history. */
const neighborsMax = 10_000;

export interface ResolvedKeyVersion {
  /** The change that wrote the version, or null if the region does not know it. */
  readonly change: ChangeLine | null;
  /** Changes with older versions that this region committed later. The instance may have had them too. */
  readonly lateChanges: readonly ChangeLine[];
  /** Set if the history does not reach back to the version. Otherwise the values as of the change's time can be read. */
  readonly gap: ChangeLine | null;
}

/** Finds the change under the prefix that wrote or deleted a key with this version. A version is the same in all regions. */
export function resolveKeyVersion(
  db: ChangesClient,
  prefix: string,
  options: RolloutCallOptions & { readonly version: string },
): Promise<ResolvedKeyVersion> {
  const [source, { version }] = [sourceOf(db, prefix, options), options];
  return withRestarts(source, async () => {
    const status = await db.historyStatus({ ...source.call, under: prefix });
    if (!status.enabled) return { change: null, lateChanges: [], gap: historyOffLine() };
    const { lines } = writeLines(await writesUpTo(source, version));
    const at = lines.findIndex(({ writes }) => writes.some((write) => write.version === version));
    const [change = await findCurrent(source, version), ...lateChanges] =
      at < 0 ? [] : lines.slice(at).map(({ line }) => line);
    const startMs = historyStartMs(status);
    const [writtenMs, start] = [change?.timeMs ?? timeOfVersion(version), new Date(startMs).toISOString()];
    const detail = `the version was written at ${new Date(writtenMs).toISOString()}, and the history begins at ${start}`;
    return { change, lateChanges, gap: writtenMs < startMs ? gapLine('history-trimmed', detail, startMs) : null };
  });
}

/** The writes that an instance with this version can have had, back to the beginning of the version's own line. */
async function writesUpTo(source: Source, version: string): Promise<Write[]> {
  const writes: Write[] = [];
  let foundMs = -Infinity;
  for await (const write of writesOf(source)) {
    if (write.timeMs < foundMs - lineGapMsMax) break;
    if (write.version === version) foundMs = write.timeMs;
    if (write.version === version || (write.version < version && writes.length < neighborsMax)) writes.push(write);
  }
  return writes;
}

/** A value that is older than the history keeps its author and message for as long as it is the current one. */
async function findCurrent({ db, prefix, call }: Source, version: string): Promise<ChangeLine | null> {
  for await (const { key, version: current } of db.entries(prefix, { ...call, keysOnly: true })) {
    if (current !== version) continue;
    const { entries } = await db.history(key, { ...call, limit: 1, as: 'bytes' });
    return writeLines(entries.filter((entry) => entry.version === version)).lines[0]?.line ?? null;
  }
  return null;
}

/** Returns the start and the end of a rollout at, under or above the prefix. The list is empty if the rollout is not kept. */
export async function resolveRollout(
  db: ChangesClient,
  prefix: string,
  options: RolloutCallOptions & { readonly id: string },
): Promise<ChangeLine[]> {
  const reader = new RolloutReader(sourceOf(db, prefix, options));
  const rollouts = (await reader.list()).filter(({ id }) => id === options.id);
  const { events } = await reader.describe(rollouts, () => true);
  return events.flatMap(({ line }) => line ?? []);
}
