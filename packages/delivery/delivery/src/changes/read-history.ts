import { SkerryError, type HistoryOptions, type HistoryPage, type RegionIdentity } from '@skerry/client';
import type { HistoryStatus } from '@skerry/protocol';
import { DeliveryError } from '../errors.ts';
import { sleep } from '../rollout/records/store.ts';
import { gapLine, type ChangeLine } from './lines.ts';
import type { Source } from './source.ts';
import { completeRevision, inherit, writeLines, type HistoryPosition, type Write, type WriteLine } from './writes.ts';

/* Reads the writes that follow a position or a time. */

export interface HistoryRequest {
  /** A position, or a time in milliseconds since the Unix epoch. `Infinity` selects no write. */
  readonly from: HistoryPosition | number;
  readonly entriesMax: number;
  /** The sorted times of the lines that do not come from the history. */
  readonly eventTimes: readonly number[];
  /** Throws if `from` does not belong to this region. */
  readonly verify: (identity: RegionIdentity) => void;
}

export interface HistoryRead {
  readonly identity: RegionIdentity;
  readonly gap: ChangeLine | null;
  /** The position after the gap, and before the first line. */
  readonly before: HistoryPosition;
  readonly lines: readonly WriteLine[];
}

interface Region extends HistoryStatus {
  readonly identity: RegionIdentity;
}

const retry = { attemptsMax: 20, delayMs: 250 };
/** A split, trimming or `history disable` between two pages causes these errors. */
const overtakenCodes: ReadonlySet<string> = new Set(['CURSOR_INVALID', 'HISTORY_TRIMMED', 'HISTORY_DISABLED']);

export function historyOffLine(): ChangeLine {
  const detail = 'this region records no history, so writes are not listed; turn it on with skerry history enable';
  return gapLine('history-off', detail);
}

/** The time from which the history is complete; 0 if it lacks nothing. */
export function historyStartMs({ partitions }: HistoryStatus): number {
  return Math.max(0, ...partitions.map(({ oldestMs }) => oldestMs));
}

export function readHistory(source: Source, request: HistoryRequest): Promise<HistoryRead> {
  return withRestarts(source, () => attempt(source, request));
}

/** Repeats a read that returns null, or that the region overtakes. */
export async function withRestarts<T>({ db, prefix, call }: Source, read: () => Promise<T | null>): Promise<T> {
  for (let count = 0; count < retry.attemptsMax; count++) {
    try {
      const result = await read();
      if (result !== null) return result;
    } catch (error) {
      if (!(error instanceof SkerryError && overtakenCodes.has(error.code))) throw error;
    }
    await sleep(db, retry.delayMs, call.signal);
  }
  const cause = 'the region split its partitions, trimmed its history or was disconnected during each attempt';
  throw new DeliveryError('BUSY', `cannot read the history of ${JSON.stringify(prefix)}: ${cause}; try again`);
}

/** Yields the writes under the prefix without their values, newest first. */
export async function* writesOf(
  { db, prefix, call }: Source,
  options: Pick<HistoryOptions, 'since' | 'afterRevisions'> = {},
): AsyncGenerator<Write, void, undefined> {
  for (let before: string | null = ''; before !== null;) {
    const query: HistoryOptions<'bytes'> = { ...call, ...options, prefix: true, as: 'bytes' };
    const { entries, next }: HistoryPage<Uint8Array> = await db.history(
      prefix,
      before === '' ? query : { ...query, before },
    );
    for (const {
      key,
      partition,
      revision,
      timeMs,
      region,
      author,
      message,
      version,
      deleted,
      expired,
      expiresAtMs,
    } of entries)
      yield {
        key,
        partition,
        revision,
        timeMs,
        region,
        author,
        message,
        version,
        deleted,
        ...(expired && { expired }),
        ...(expiresAtMs !== undefined && { expiresAtMs }),
      };
    before = next;
  }
}

async function attempt(source: Source, request: HistoryRequest): Promise<HistoryRead | null> {
  const region = await readRegion(source, request);
  if (region === null) return null;
  const { identity, partitions } = region;
  const heads = partitions.map(({ partition, revision }) => [partition, revision] as const);
  const ids = partitions.map(({ partition }) => partition);
  const from = typeof request.from === 'number' ? request.from : inherit(request.from, ids, identity.initialPartitions);
  if (typeof from !== 'number' && from.some(([, revision], at) => revision > (heads[at]?.[1] ?? 0)))
    throw new DeliveryError(
      'BAD_CURSOR',
      `the cursor is ahead of ${identity.region}, which has lost changes since; start again without the cursor`,
    );
  // The position stays while the history is off, so that the writes of that time show as a gap once it is on again.
  if (!region.enabled)
    return { identity, gap: historyOffLine(), before: typeof from === 'number' ? heads : from, lines: [] };
  const isIdle = typeof from !== 'number' && from.every((one, at) => completeRevision(one) === heads[at]?.[1]);
  if (isIdle) return { identity, gap: null, before: from, lines: [] };
  const { writes, isCut } = await collect(source, region, { ...request, from });
  // Only a later status shows that no write was trimmed, or moved to another partition, before it was read.
  const later = await readRegion(source, request);
  if (later?.enabled !== true || later.partitions.length !== partitions.length) return null;
  if (later.identity.life !== identity.life) return null;
  const gap = isCut ? tooManyLine(writes) : trimmedLine(later, from);
  const { eventTimes } = request;
  return { identity, gap, ...writeLines(writes, { heads, eventTimes, ...(typeof from !== 'number' && { from }) }) };
}

async function readRegion({ db, prefix, call }: Source, { verify }: HistoryRequest): Promise<Region | null> {
  const status = await db.historyStatus({ ...call, under: prefix });
  const identity = db.homeIdentity;
  if (identity !== null) verify(identity);
  return identity && { ...status, identity };
}

async function collect(
  source: Source,
  region: Region,
  { from, entriesMax }: HistoryRequest,
): Promise<{ readonly writes: readonly Write[]; readonly isCut: boolean }> {
  const writes: Write[] = [];
  if (from === Infinity) return { writes, isCut: false };
  for await (const write of typeof from === 'number' ? writesSince(source, region, from) : writesAfter(source, from)) {
    if (writes.length === entriesMax) return { writes, isCut: true };
    writes.push(write);
  }
  return { writes, isCut: false };
}

async function* writesSince(source: Source, region: Region, since: number): AsyncGenerator<Write, void, undefined> {
  // The node refuses a time before its history.
  for await (const write of writesOf(source, since > historyStartMs(region) ? { since } : {})) {
    if (write.timeMs < since) return;
    yield write;
  }
}

function writesAfter(source: Source, from: HistoryPosition): AsyncGenerator<Write, void, undefined> {
  const floors = new Map(from.map((one) => [one[0], completeRevision(one)]));
  const afterRevisions = Array.from({ length: Math.max(...floors.keys()) + 1 }, (_, id) => floors.get(id) ?? 0);
  return writesOf(source, { afterRevisions });
}

function trimmedLine(region: Region, from: HistoryRequest['from']): ChangeLine | null {
  const startMs = historyStartMs(region);
  const isTrimmed =
    typeof from === 'number'
      ? from < startMs
      : region.partitions.some(({ oldestRevision, oldestMs }, at) => {
          const position = from[at];
          return position !== undefined && oldestMs > 0 && oldestRevision > completeRevision(position);
        });
  const detail = `writes before ${new Date(startMs).toISOString()} may be missing, because the history begins then`;
  return isTrimmed ? gapLine('history-trimmed', detail, startMs) : null;
}

function tooManyLine(writes: readonly Write[]): ChangeLine {
  const detail = `only the newest ${writes.length} writes are listed; choose a longer prefix or a later time`;
  return gapLine('too-many', detail, writes.at(-1)?.timeMs);
}
