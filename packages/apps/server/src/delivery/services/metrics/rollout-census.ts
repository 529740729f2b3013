import {
  hasTrouble,
  isUnattended,
  parseRecordKey,
  readAttendance,
  readCurrentRollout,
  readInstanceFailure,
  readInstanceReport,
  readRolloutStart,
  readStatedInstances,
  recordKey,
  recordsUnder,
  rolloutKeys,
  servingRegion,
  supersededProcesses,
  TroubleRecords,
  type InstanceReport,
  type Trouble,
} from '@skerry/delivery-records';
import type { Answer, ClientRequest, ListEntry, RegionStatus } from '@skerry/replica';
import type { CensusFreshness } from './census-freshness.ts';

/* Counts the instances and open rollouts of every prefix. It only reads. */

export const instanceStates = ['healthy', 'baking', 'unhealthy', 'unknown'] as const;
export const rolloutStates = ['running', 'held', 'unattended', 'failed', 'unknown'] as const;
export type InstanceState = (typeof instanceStates)[number];
export type RolloutState = (typeof rolloutStates)[number];

export interface PrefixCensus extends Trouble {
  readonly prefix: string;
  readonly instances: Readonly<Record<InstanceState, number>>;
  /** How many instances are lacking from the number that the manifest states. Absent if it states none. */
  readonly missing?: number;
  /** Null if no rollout is open. */
  readonly rollout: RolloutState | null;
}

export interface CensusSources {
  /** Runs a request with the node's own rights. */
  readonly ask: (request: ClientRequest) => Promise<Answer>;
  readonly regions: () => readonly Pick<RegionStatus, 'region' | 'state'>[];
  readonly freshness: CensusFreshness;
  readonly listLimitMax: () => number;
  /** Each census updates it. Apply records are large, so a census reads only those that have changed. */
  readonly stated: StatedInstances;
}

/** By prefix: the version of its apply record, and the number of instances that the record states, or 0. */
export type StatedInstances = Map<string, { readonly version: string; readonly count: number }>;

/** The records that the instances and controllers of one prefix have written. */
interface Reports {
  readonly instances: InstanceReport[];
  /** The IDs of the rollouts that have a heartbeat, and of those that have a stored failure. */
  readonly attended: Set<string>;
  readonly failed: Set<string>;
  readonly trouble: TroubleRecords;
}

const timeoutMs = 5_000;
/** These limit the work in one turn of the event loop. */
const pageEntriesMax = 250;
const concurrentPrefixesMax = 16;

/** Returns the prefixes that have or expect instances, or have trouble or an open rollout. Rejects if a record cannot be read. */
export async function takeCensus(sources: CensusSources): Promise<PrefixCensus[]> {
  // After one consistent listing, local reads are current too. Without a quorum, reports neither change nor expire, and this fails.
  await sources.freshness.ensure(() =>
    list(sources, { prefix: recordsUnder('report', ''), limit: 1, consistent: true }),
  );
  const reports = await readReports(sources);
  const links = sources.regions().filter(({ state }) => state === 'self' || state === 'up');
  const reachable = new Set<string>(links.map(({ region }) => region));
  const rollouts = new Map<string, RolloutState>();
  for (const prefixes = await rolloutPrefixes(sources); prefixes.length > 0;) {
    const read = async (prefix: string): Promise<void> => {
      const state = await readRolloutState(sources, prefix, { reports: reports.get(prefix), reachable });
      if (state !== null) rollouts.set(prefix, state);
    };
    await Promise.all(prefixes.splice(0, concurrentPrefixesMax).map(read));
  }
  const registered = [...reports].filter(([, { instances }]) => instances.length > 0).map(([prefix]) => prefix);
  await updateStated(sources);
  const expecting = [...sources.stated].filter(([, { count }]) => count > 0).map(([prefix]) => prefix);
  const troubles = new Map(
    [...reports]
      .map(([prefix, own]) => [prefix, troubleOf(own, reachable)] as const)
      .filter(([, one]) => hasTrouble(one)),
  );
  return [...new Set([...registered, ...expecting, ...troubles.keys(), ...rollouts.keys()])].sort().map((prefix) => {
    const instances = countInstances(reports.get(prefix)?.instances ?? [], reachable);
    const expected = sources.stated.get(prefix)?.count ?? 0;
    const missing = Math.max(0, expected - instanceStates.reduce((sum, state) => sum + instances[state], 0));
    const rollout = rollouts.get(prefix) ?? null;
    return { prefix, instances, ...(expected > 0 && { missing }), ...troubles.get(prefix), rollout };
  });
}

function troubleOf({ instances, trouble }: Reports, reachable: ReadonlySet<string>): Trouble {
  let byProcess: ReadonlyMap<string, InstanceReport> | undefined;
  return trouble.read({
    reportOf: (process) => (byProcess ??= new Map(instances.map((report) => [report.process, report]))).get(process),
    isReachable: (region) => reachable.has(region),
  });
}

async function updateStated(sources: CensusSources): Promise<void> {
  const { stated } = sources;
  const gone = new Set(stated.keys());
  const limit = Math.min(pageEntriesMax, sources.listLimitMax());
  for (let after: string | null = ''; after !== null;) {
    const page: Page = await list(sources, { prefix: recordsUnder('apply', ''), after, limit });
    for (const { key, version } of page.entries) {
      const record = parseRecordKey(key);
      if (record?.name !== '') continue;
      gone.delete(record.prefix);
      if (stated.get(record.prefix)?.version === version) continue;
      const count = readStatedInstances((await get(sources, key))?.value ?? null)?.minInstances ?? 0;
      stated.set(record.prefix, { version, count });
    }
    after = page.next;
  }
  for (const prefix of gone) stated.delete(prefix);
}

function countInstances(reports: readonly InstanceReport[], reachable: ReadonlySet<string>): PrefixCensus['instances'] {
  const counts = { healthy: 0, baking: 0, unhealthy: 0, unknown: 0 };
  const superseded = supersededProcesses(reports);
  for (const report of reports)
    if (!superseded.has(report.process)) counts[reachable.has(servingRegion(report)) ? report.state : 'unknown']++;
  return counts;
}

async function readReports(sources: CensusSources): Promise<Map<string, Reports>> {
  const byPrefix = new Map<string, Reports>();
  const limit = Math.min(pageEntriesMax, sources.listLimitMax());
  for (let after: string | null = ''; after !== null;) {
    const page: Page = await list(sources, { prefix: recordsUnder('report', ''), after, limit, keysOnly: false });
    for (const { key, value } of page.entries) {
      const record = parseRecordKey(key);
      if (record === null) continue;
      const reports = byPrefix.get(record.prefix) ?? {
        instances: [],
        attended: new Set(),
        failed: new Set(),
        trouble: new TroubleRecords(),
      };
      byPrefix.set(record.prefix, reports);
      reports.trouble.take(record.name, value);
      const [kind, id = ''] = record.name.split('/');
      const report = kind === 'instance' ? readInstanceReport(value) : null;
      if (report?.process === id) reports.instances.push(report);
      else if (kind === 'heartbeat') reports.attended.add(id);
      else if (kind === 'failure' && readInstanceFailure(value) !== null) reports.failed.add(id);
    }
    after = page.next;
  }
  return byPrefix;
}

/** Reads one key of each prefix, and skips its other records, which include a selection for each instance. */
async function rolloutPrefixes(sources: CensusSources): Promise<string[]> {
  const prefixes = new Set<string>();
  for (let after: string | null = ''; after !== null;) {
    const { entries, next }: Page = await list(sources, { prefix: recordsUnder('rollout', ''), after, limit: 1 });
    const prefix = parseRecordKey(entries[0]?.key ?? '')?.prefix;
    // The names of records start with a letter.
    const beyond: string = prefix === undefined ? '' : recordKey('rollout', prefix, '~');
    if (prefix !== undefined) prefixes.add(prefix);
    after = next !== null && beyond > next ? beyond : next;
  }
  return [...prefixes];
}

async function readRolloutState(
  sources: CensusSources,
  prefix: string,
  { reports, reachable }: { readonly reports: Reports | undefined; readonly reachable: ReadonlySet<string> },
): Promise<RolloutState | null> {
  const keys = rolloutKeys(prefix);
  const id = readCurrentRollout((await get(sources, keys.current))?.value ?? null)?.id;
  if (id === undefined) return null;
  // Most rollouts have ended with a promotion, so this order needs the fewest reads.
  for (const ending of [keys.promotion(id), keys.abort(id)])
    if ((await get(sources, ending)) !== undefined) return null;
  const needed = [keys.start(id), keys.held(id), keys.attendance(id)];
  const records = new Map(await Promise.all(needed.map(async (key) => [key, await get(sources, key)] as const)));
  if (readRolloutStart(records.get(keys.start(id))?.value ?? null)?.id !== id) return null;
  if (reports?.failed.has(id) === true) return 'failed';
  if (records.get(keys.held(id)) !== undefined) return 'held';
  const hasHeartbeat = reports?.attended.has(id) === true;
  const isReachable = (region: string): boolean => reachable.has(region);
  if (isUnattended(id, { keys, get: (key) => records.get(key), hasHeartbeat, isReachable, nowMs: Date.now() }))
    return 'unattended';
  // A heartbeat in an unreachable region does not expire here.
  const region = readAttendance(records.get(keys.attendance(id))?.value ?? null)?.region;
  return hasHeartbeat && (region === undefined || isReachable(region)) ? 'running' : 'unknown';
}

type Page = Extract<Answer, { kind: 'list' }>;
type Listing = Extract<ClientRequest['operation'], { kind: 'list' }>;

async function list(
  { ask }: CensusSources,
  query: Pick<Listing, 'prefix' | 'limit'> & Partial<Listing>,
): Promise<Page> {
  const operation = { kind: 'list', after: '', keysOnly: true, consistent: false, ...query } as const;
  const answer = await ask({ operation, timeoutMs });
  // A region that started empty may lack any record, and marks its reads as `behind`.
  if (answer.kind !== 'list' || answer.timeout || answer.behind === true)
    throw new Error('could not list the delivery records');
  return answer;
}

async function get({ ask }: CensusSources, key: string): Promise<Pick<ListEntry, 'value' | 'version'> | undefined> {
  const answer = await ask({ operation: { kind: 'get', key, consistent: false }, timeoutMs });
  // A prefix can be so long that only some of its records fit into a key.
  if (answer.kind === 'error' && answer.code === 'KEY_TOO_LONG') return undefined;
  if (answer.kind !== 'key' || answer.timeout) throw new Error('could not read a delivery record');
  return answer.version === null ? undefined : { value: answer.value, version: answer.version };
}
