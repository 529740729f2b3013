import { compareText, utf8Encode } from '@skerry/base';
import { SkerryError, type Page } from '@skerry/client';
import { parseRecordKey, prefixesAbove, recordKey, recordsUnder, timeOfVersion } from '@skerry/delivery-records';
import { hashOf } from '../record.ts';
import {
  controllerKeys,
  readAbort,
  readPromotion,
  readSummary,
  type SummaryRecord,
} from '../rollout/records/formats.ts';
import { commitIn, emptyLine, type ChangeLine } from './lines.ts';
import type { PossibleAbort, RolloutEvent } from './rollout-position.ts';
import { timedOut, type Source } from './source.ts';

/* Reads the starts and ends of rollouts. It lists the keys of their records, and never reads a candidate. */

type RecordName = 'summary' | 'promotion' | 'abort';

/** A rollout, and the versions of its records. An end that has arrived before the summary waits for it. */
export interface ListedRollout extends Partial<Record<RecordName, string>> {
  readonly prefix: string;
  readonly id: string;
}

export interface DescribedEvent extends RolloutEvent {
  readonly record: RecordName;
  readonly prefix: string;
  /** Null if the records were not read or are malformed, or if the rollout changes only other keys. */
  readonly line: ChangeLine | null;
}

export interface RolloutEvents {
  /** The oldest first. */
  readonly events: readonly DescribedEvent[];
  readonly possibleAborts: readonly PossibleAbort[];
}

const pageEntries = 1_000;
const catchUpMsMax = 2_000;
const concurrentRolloutsMax = 32;
/** An abort whose version is this much later than the time in it was rewritten by a purge. */
const rewriteMsMin = 60_000;
const recordNames: readonly RecordName[] = ['summary', 'promotion', 'abort'];

/** The values of one rollout's records, and the versions that they were read for. */
interface Loaded extends Partial<Record<RecordName, Uint8Array | null>> {
  readonly versions: string;
}

export class RolloutReader {
  /** The number of requests of the latest listing. */
  pageCount = 0;
  readonly #source: Source;
  /** By the key of the summary. It has only the rollouts that were last wanted. */
  #loaded = new Map<string, Loaded>();
  /** The IDs of the events of the rollouts that were last listed, so that an idle read hashes nothing. */
  #ids = new Map<string, Readonly<Record<RecordName, string>>>();

  constructor(source: Source) {
    this.#source = source;
  }

  /** Waits until this region has the records of all regions that are not evicted. Returns false if that fails or takes long. */
  async catchUp(): Promise<boolean> {
    const { db, prefix, call } = this.#source;
    if ((await db.regions(call)).some(({ state }) => state === 'down')) return false;
    const wait = { ...call, regions: 'all', blocking: false, timeoutMs: catchUpMsMax } as const;
    try {
      const page = await db.list(recordsUnder('rollout', prefix), { ...wait, limit: 1, keysOnly: true });
      return !page.timeout && page.behind !== true;
    } catch (error) {
      // An error that lasts also ends the listing that follows.
      if (error instanceof SkerryError) return false;
      throw error;
    }
  }

  /** Lists the rollouts at, under and above the prefix. The node omits those whose prefix the token may not read entirely. */
  async list(): Promise<ListedRollout[]> {
    const { prefix } = this.#source;
    const ranges = [
      ...prefixesAbove(prefix).map((above) => recordKey('rollout', above)),
      recordsUnder('rollout', prefix),
    ];
    const found = new Map<string, ListedRollout>();
    this.pageCount = 0;
    for (const under of ranges) {
      for await (const { key, version } of this.#keys(under)) {
        const record = parseRecordKey(key);
        const [, started, ended, name = 'summary'] =
          /^(?:controller\/summary\/([^/]+)|events\/([^/]+)\/(promotion|abort))$/.exec(record?.name ?? '') ?? [];
        const id = started ?? ended;
        if (record === null || id === undefined) continue;
        const at = `${record.prefix}\0${id}`;
        found.set(at, { prefix: record.prefix, id, ...found.get(at), [name]: version });
      }
    }
    return [...found.values()].filter(({ summary }) => summary !== undefined);
  }

  /** Returns the events of the rollouts. Only a rollout with an event that `isWanted` selects is read, and gets lines. */
  async describe(
    rollouts: readonly ListedRollout[],
    isWanted: (event: Pick<RolloutEvent, 'id' | 'timeMs'>) => boolean,
  ): Promise<RolloutEvents> {
    const [loaded, allIds] = [new Map<string, Loaded>(), new Map<string, Readonly<Record<RecordName, string>>>()];
    const [events, possibleAborts]: [DescribedEvent[], PossibleAbort[]] = [[], []];
    const take = async (rollout: ListedRollout): Promise<void> => {
      const name = `${rollout.prefix}\0${rollout.id}`;
      const ids = this.#ids.get(name) ?? eventIds(name);
      allIds.set(name, ids);
      const present = recordNames.filter((record) => rollout[record] !== undefined);
      if (present.some((record) => isWanted({ id: ids[record], timeMs: timeOfVersion(rollout[record] ?? '') })))
        loaded.set(name, await this.#load(rollout, this.#loaded.get(name)));
      const own = eventsOf({ rollout, ids, values: loaded.get(name) }, this.#source.prefix);
      events.push(...own);
      const untilMs = rollout.promotion === undefined ? Infinity : timeOfVersion(rollout.promotion);
      if (rollout.abort === undefined) possibleAborts.push({ id: ids.abort, orderMs: own[0]?.orderMs ?? 0, untilMs });
    };
    for (let at = 0; at < rollouts.length; at += concurrentRolloutsMax)
      await Promise.all(rollouts.slice(at, at + concurrentRolloutsMax).map(take));
    [this.#loaded, this.#ids] = [loaded, allIds];
    const rank = ({ record }: DescribedEvent): number => recordNames.indexOf(record);
    events.sort((a, b) => a.timeMs - b.timeMs || rank(a) - rank(b) || compareText(a.id, b.id));
    return { events, possibleAborts };
  }

  async #load(rollout: ListedRollout, known: Loaded | undefined): Promise<Loaded> {
    const versions = recordNames.map((record) => rollout[record]).join();
    if (known?.versions === versions) return known;
    const { db, call } = this.#source;
    const keys = controllerKeys(rollout.prefix);
    const [summary = null, promotion = null, abort = null] = await Promise.all(
      recordNames.map(async (record) => {
        if (rollout[record] === undefined) return null;
        // Each call listens to its signal, and Node warns of more than ten listeners on one.
        const own = call.signal && { signal: AbortSignal.any([call.signal]) };
        const { value, timeout } = await db.get(keys[record](rollout.id), { ...call, ...own, as: 'bytes' });
        if (timeout) throw timedOut('the records of rollouts');
        return value;
      }),
    );
    return { versions, summary, promotion, abort };
  }

  async *#keys(under: string): AsyncGenerator<Page['entries'][number], void, undefined> {
    const { db, call } = this.#source;
    for (let after: string | null = ''; after !== null; this.pageCount++) {
      const page: Page = await db.list(under, { ...call, after, limit: pageEntries, keysOnly: true });
      if (page.timeout) throw timedOut('the records of rollouts');
      yield* page.entries;
      after = page.next;
      // The selections are the last records of a prefix, and each instance has one.
      const last = after === null ? null : parseRecordKey(after);
      if (last?.name.startsWith('selection/') === true) after = recordKey('rollout', last.prefix, '~');
    }
  }
}

function eventIds(name: string): Record<RecordName, string> {
  const idOf = (record: RecordName): string => hashOf(utf8Encode(`${name}\0${record}`)).slice(0, 8);
  return { summary: idOf('summary'), promotion: idOf('promotion'), abort: idOf('abort') };
}

/** The events of one rollout, beginning with its start. `under` is the prefix whose changes are listed. */
function eventsOf(
  known: { rollout: ListedRollout; ids: Readonly<Record<RecordName, string>>; values: Loaded | undefined },
  under: string,
): DescribedEvent[] {
  const { rollout, ids, values } = known;
  const { prefix } = rollout;
  const summary = readSummary(values?.summary ?? null);
  const startMs = timeOfVersion(summary?.firstVersion ?? rollout.summary ?? '');
  const started = summary && startLine(rollout, summary, under);
  const event = (record: RecordName, timeMs: number, line: ChangeLine | null): DescribedEvent => {
    const orderMs = record === 'abort' ? startMs : timeMs;
    // An end never precedes its start, whatever the clocks of two regions show.
    const shownMs = Math.max(timeMs, startMs);
    return { id: ids[record], record, prefix, orderMs, timeMs: shownMs, line: line && { ...line, timeMs: shownMs } };
  };
  // A promotion needs a bypass of its own, which the line of its writes shows.
  const events = [event('summary', startMs, started && { ...started, bypass: summary?.bypass ?? null })];
  if (rollout.promotion !== undefined)
    events.push(event('promotion', timeOfVersion(rollout.promotion), started && promotionLine(started, values)));
  if (rollout.abort !== undefined) {
    const [writtenMs, statedMs] = [timeOfVersion(rollout.abort), readAbort(values?.abort ?? null)?.timeMs ?? 0];
    const isRewritten = statedMs >= startMs && statedMs < writtenMs - rewriteMsMin;
    events.push(event('abort', isRewritten ? statedMs : writtenMs, started && abortLine(started, values)));
  }
  return events;
}

function startLine({ prefix, id }: ListedRollout, summary: SummaryRecord, under: string): ChangeLine | null {
  const { author, message, hashes } = summary;
  const own = (hashes ?? []).filter(({ key }) => key.startsWith(prefix) && key.startsWith(under));
  if (hashes !== undefined && own.length === 0 && !prefix.startsWith(under)) return null;
  own.sort((a, b) => compareText(a.key, b.key));
  return {
    ...emptyLine('rollout-started'),
    region: regionOf(summary),
    author,
    message,
    commit: summary.commit ?? commitIn(message),
    keys: own.map(({ key }) => key),
    deleted: own.filter(({ hash }) => hash === null).map(({ key }) => key),
    rollout: { id, prefix, reason: null, instance: null },
  };
}

function promotionLine(started: ChangeLine, values: Loaded | undefined): ChangeLine {
  const promotion = readPromotion(values?.promotion ?? null);
  const reason = promotion?.forced === undefined ? 'unknown' : promotion.forced ? 'forced' : 'passed';
  return {
    ...started,
    kind: 'rollout-promoted',
    region: regionOf(promotion),
    author: promotion?.author ?? null,
    rollout: started.rollout && { ...started.rollout, reason },
  };
}

function abortLine(started: ChangeLine, values: Loaded | undefined): ChangeLine {
  const abort = readAbort(values?.abort ?? null);
  const { code: reason = 'unknown', instance } = abort ?? {};
  return {
    ...started,
    kind: 'rollout-aborted',
    region: regionOf(abort),
    author: abort?.author ?? null,
    // Only an operator's text is shown. The reason of a failure has the output of a check, which can quote a value.
    message: abort?.code === 'operator' ? abort.reason : started.message,
    rollout: started.rollout && { ...started.rollout, reason, instance: instance?.name ?? null },
  };
}

function regionOf(record: { readonly region?: unknown } | null): string | null {
  return typeof record?.region === 'string' ? record.region : null;
}
