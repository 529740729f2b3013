import { interruptible } from '@skerry/base';
import { SkerryError, type Page } from '@skerry/client';
import { hasTrouble, parseRecordKey, recordKey, recordsUnder, type InstanceReport } from '@skerry/delivery-records';
import { applyRecordKey, decodeRecord } from '../../record.ts';
import { callOptionsOf } from '../../store.ts';
import { RolloutFeed } from '../records/feed.ts';
import type { Outsider } from '../decisions/gaps.ts';
import { isReachable } from '../decisions/members.ts';
import { findObstacle, obstacleReason } from '../decisions/obstacles.ts';
import type { RolloutRecords } from '../records/records.ts';
import { isAfterRollout, readLatestChange } from './latest-change.ts';
import { isUnhealthy } from './overview-sources.ts';
import { changesOf, reachableOf, statusOf, type ChangeStatus, type RolloutStatus, type StatusInput } from './status.ts';
import { RolloutStore, type RolloutCallOptions, type RolloutClient, type RolloutOptions } from '../records/store.ts';
import { readChanged, readOutsiders, readSurvey } from '../fleet/read-instances.ts';

export interface StatusOptions extends RolloutCallOptions, Pick<RolloutOptions, 'wallClock'> {
  /** Includes the values that a schema marks as secret. The default is false. */
  readonly showSecrets?: boolean;
}

/** The state of the links between regions cannot be watched. */
const linksEveryMs = 2_000;
/** The reports of all other prefixes are too many to follow. */
const outsidersEveryMs = 60_000;

/** What the status of an open rollout needs beyond the records. */
async function readContext(
  store: RolloutStore,
  records: RolloutRecords,
  known?: readonly Outsider[],
): Promise<Pick<StatusInput, 'hotfix' | 'survey'>> {
  const { open: start } = records;
  if (start === null) return {};
  const [stored, outsiders] = await Promise.all([readChanged(store, start), known ?? readOutsiders(store, start)]);
  const obstacle = findObstacle(records, start, stored);
  const hotfix = obstacle?.kind === 'hotfix' ? obstacleReason(obstacle) : null;
  return { hotfix, survey: await readSurvey(store, { records, start, stored, outsiders }) };
}

/** The number of instances that an apply record states, and the version of that record. */
interface Stated {
  readonly version: string | undefined;
  readonly minInstances: number | undefined;
}

/** The record can be large, so it is read only if it has changed. */
async function readStated(store: RolloutStore, known?: Stated): Promise<Stated> {
  const key = applyRecordKey(store.prefix);
  if (
    known !== undefined &&
    (await store.list(key, { limit: 1, keysOnly: true })).entries[0]?.version === known.version
  )
    return known;
  const stored = await store.get(key);
  return {
    version: stored?.version,
    minInstances: stored?.value ? decodeRecord(stored.value)?.minInstances : undefined,
  };
}

/** Computes the digest of the stored values in an instance's layers, as `storedDigests` of `@skerry/config` does. Null means unknown. */
type StoredDigestOf = (reads: InstanceReport['reads']) => Promise<string | null>;

/** An instance cannot report this itself, because it does not know of a write that its region lacks. */
async function compareVersions(
  reports: readonly InstanceReport[],
  digestOf: StoredDigestOf,
): Promise<{ readonly behind: ReadonlySet<string>; readonly uncompared: readonly string[] }> {
  const digests = new Map<string, Promise<string | null>>();
  const compared = await Promise.all(
    reports
      .filter(({ version, rollout, reads }) => version !== null && rollout === null && reads.length > 0)
      .map(async (report) => {
        const layers = JSON.stringify(report.reads);
        if (!digests.has(layers)) digests.set(layers, digestOf(report.reads));
        const stored = (await digests.get(layers)) ?? null;
        // An instance that holds values which its region lacks says so in a note. It may be ahead instead of behind.
        const hasNote = report.state !== 'unhealthy' && report.reason !== null && report.waiting === undefined;
        return { ...report, stored: hasNote && stored !== report.version ? null : stored };
      }),
  );
  return {
    behind: new Set(
      compared.flatMap(({ process, version, stored }) => (stored === null || stored === version ? [] : [process])),
    ),
    uncompared: compared.flatMap(({ name, stored }) => (stored === null ? [name] : [])).sort(),
  };
}

/** Reads the rollouts and instances of a prefix. It needs the right to read the prefix. */
export async function rolloutStatus(
  db: RolloutClient,
  prefix: string,
  options: StatusOptions & { readonly withLatestChange?: boolean; readonly storedDigestOf?: StoredDigestOf } = {},
): Promise<RolloutStatus> {
  const store = new RolloutStore(db, prefix, options);
  const [records, regions, { minInstances }] = await Promise.all([store.read(), store.regions(), readStated(store)]);
  const context = await readContext(store, records);
  const nowMs = store.attribution().timeMs;
  const showSecrets = options.showSecrets === true;
  const reachable = reachableOf(regions);
  // The reports from an unreachable region may be outdated.
  const current = records.instances.filter((report) => isReachable(report, reachable));
  const { behind = new Set<string>(), uncompared = [] } =
    options.storedDigestOf === undefined ? {} : await compareVersions(current, options.storedDigestOf);
  const status = {
    ...statusOf(records, { ...context, regions, minInstances, nowMs, showSecrets, behind }),
    ...(uncompared.length > 0 && { uncompared }),
  };
  if (options.withLatestChange !== true) return status;
  const reports = hasTrouble(status) ? records.instances : records.instances.filter(isUnhealthy);
  if (reports.length === 0 && !hasTrouble(status)) return status;
  const latestChange = await readLatestChange(db, { prefix, reports, call: callOptionsOf(options) });
  if (latestChange === null) return status;
  const [last] = status.summaries;
  const isChangedSinceRollout =
    status.open === null && last !== undefined && isAfterRollout(latestChange, records, last.id);
  return { ...status, latestChange, isChangedSinceRollout };
}

/** Reads the changes of an open or ended rollout. Resolves to null if they are no longer kept. */
export async function rolloutChanges(
  db: RolloutClient,
  prefix: string,
  options: StatusOptions & { readonly id: string },
): Promise<ChangeStatus[] | null> {
  const records = await new RolloutStore(db, prefix, options).read({ withReports: false });
  return changesOf(records, options.id, options.showSecrets === true);
}

/** Yields the status when it changes, at most ten times a second, and every two seconds. It rejects with `ABORTED` when the signal aborts. */
export function followRolloutStatus(
  db: RolloutClient,
  prefix: string,
  options: StatusOptions = {},
): AsyncGenerator<RolloutStatus, void, undefined> {
  return interruptible(options, (own) => statuses(db, prefix, own));
}

async function* statuses(
  db: RolloutClient,
  prefix: string,
  options: StatusOptions,
): AsyncGenerator<RolloutStatus, void, undefined> {
  const store = new RolloutStore(db, prefix, options);
  // A watch of a prefix omits forbidden keys, whereas calls on one key report a missing right.
  await store.get(store.keys.current);
  const probe = db.watch(store.keys.current, { cursor: '', ...(options.signal && { signal: options.signal }) });
  await probe.next();
  await probe.return();
  let [regions, regionsMs] = [await store.regions(), db.runtime.nowMs()];
  let stated = await readStated(store);
  const feed = new RolloutFeed(store);
  let context: Pick<StatusInput, 'hotfix' | 'survey'> = {};
  let [contextId, outsidersMs]: [string | undefined, number] = [undefined, 0];
  try {
    for (;;) {
      await feed.changed(linksEveryMs);
      if (!feed.isLoaded) continue;
      const [id, nowMs] = [feed.records.open?.id, db.runtime.nowMs()];
      const isDue = nowMs - regionsMs >= linksEveryMs;
      if (isDue) [regions, stated, regionsMs] = [await store.regions(), await readStated(store, stated), nowMs];
      if (isDue || id !== contextId) {
        const known: readonly Outsider[] | undefined =
          id === contextId && nowMs - outsidersMs < outsidersEveryMs ? context.survey?.outsiders : undefined;
        if (known === undefined) outsidersMs = nowMs;
        [context, contextId] = [await readContext(store, feed.records, known), id];
      }
      // The feed has moved on during those reads, and its next change is waiting.
      if (!feed.isLoaded || feed.records.open?.id !== contextId) continue;
      const showSecrets = options.showSecrets === true;
      yield statusOf(feed.records, {
        ...context,
        regions,
        minInstances: stated.minInstances,
        showSecrets,
        nowMs: store.attribution().timeMs,
      });
    }
  } finally {
    feed.close();
  }
}

/** The prefixes that have rollouts or instances, and that the token may read. `withApplied` adds those with an apply record. */
export async function rolloutPrefixes(
  db: RolloutClient,
  options: RolloutCallOptions & { readonly withApplied?: boolean } = {},
): Promise<string[]> {
  const prefixes = new Set<string>();
  for (const kind of ['rollout', 'report', ...(options.withApplied === true ? (['apply'] as const) : [])] as const) {
    for (let after: string | null = ''; after !== null;) {
      const page: Page = await db.list(recordsUnder(kind, ''), { ...callOptionsOf(options), after, keysOnly: true });
      if (page.timeout) throw new SkerryError({ code: 'TIMEOUT', detail: 'while listing the rollouts' });
      for (const { key } of page.entries) prefixes.add(parseRecordKey(key)?.prefix ?? '');
      const next: string | null = page.next;
      const last = next === null ? undefined : parseRecordKey(next)?.prefix;
      // The names of records start with a letter, so this skips the other records of the last prefix.
      const beyond: string = last !== undefined && prefixes.has(last) ? recordKey(kind, last, '~') : '';
      after = next !== null && beyond > next ? beyond : next;
    }
  }
  prefixes.delete('');
  return [...prefixes].sort();
}
