import { ByteReader, equalBytes, type RegionId, type ReplicaId } from '@skerry/base';
import type { StorageReader } from '../ports/storage.ts';
import type { StateKeys } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';
import { hasRule } from './legacy/replay-rules.ts';
import { decodeHeader, encodeHeader, type StateHeader } from './header.ts';
import { context, encoded, list, map, record, region, replica } from './encoding/record.ts';
import { originsLayout } from './regions/region-log.ts';
import { regionLayout, reportLayout, type RegionRecord, type RegionReport } from './regions/region-record.ts';
import { removalsLayout } from './regions/removals.ts';
import { removedLivesByNameLayout } from './regions/removed-lives.ts';
import { isRetired } from './regions/retired-logs.ts';
import { regionRolesLayout } from './regions/region-roles.ts';
import { voterRecordLayout } from './regions/voter-record.ts';
import { tagged } from './encoding/tagged.ts';

/*
 * The header changes with every entry. From cluster version 0.5, its parts that grow with the number of regions and
 * change less often have two records of their own: the *directory*, and the other regions' *reports*. The directory also has the
 * retired logs and their dots.
 */

type RetiredPart = Pick<StateHeader, 'origins' | 'context'>;

interface Directory extends Pick<StateHeader, 'voters' | 'removals' | 'removedLives' | 'roles'> {
  readonly retired?: RetiredPart | undefined;
  /** The region records, without the reports of their positions, which have a record of their own. */
  readonly regions: readonly RegionRecord[];
  readonly replicaRegions: Map<ReplicaId, RegionId>;
}

const directoryLayout = tagged<Directory>({
  regions: [1, list(regionLayout)],
  replicaRegions: [2, map(replica, region)],
  voters: [3, voterRecordLayout],
  removals: [25, removalsLayout],
  retired: [26, record<RetiredPart>({ origins: originsLayout, context })],
  roles: [20, regionRolesLayout],
  removedLives: [27, removedLivesByNameLayout],
});
const reportsLayout = map(region, reportLayout);

/** Returns the whole header of the state under `keys`, or null if there is no such state. */
export function readHeader(storage: Pick<StorageReader, 'get'>, keys: StateKeys): StateHeader | null {
  const bytes = storage.get(keys.header);
  if (bytes === undefined) return null;
  const header = decodeHeader(bytes);
  const [directory, reports] = [storage.get(keys.directory), storage.get(keys.reports)];
  if (!hasRule(header.clusterVersion, 'splitHeader') || directory === undefined || reports === undefined) return header;
  const { regions = [], retired, ...fields } = directoryLayout.read(new ByteReader(directory.slice()));
  const reportOf = reportsLayout.read(new ByteReader(reports.slice()));
  const records = regions.map((one) => [one.region, { ...one, report: reportOf.get(one.region) ?? null }] as const);
  return withRetiredPart({ ...header, ...fields, regions: new Map(records) }, retired);
}

function withRetiredPart(header: StateHeader, part: RetiredPart | undefined): StateHeader {
  if (part === undefined) return header;
  header.context.merge(part.context);
  const retired = { logs: new Set(part.origins.keys()), dots: part.context };
  return { ...header, origins: new Map([...part.origins, ...header.origins]), retired };
}

function splitRetiredPart(header: StateHeader): { readonly live: RetiredPart; readonly retired?: RetiredPart } {
  const { origins, retired } = header;
  if (retired === undefined) return { live: { origins, context: header.context } };
  const logs = (areRetired: boolean): StateHeader['origins'] =>
    new Map([...origins].filter(([log]) => isRetired(header, log) === areRetired));
  return {
    live: { origins: logs(false), context: header.context.minus(retired.dots) },
    retired: { origins: logs(true), context: retired.dots },
  };
}

/** Stages a state's header as deferred writes, and skips the records that it has already written with the same content. */
export class HeaderWriter {
  readonly #store: StagedStore;
  readonly #keys: StateKeys;
  readonly #written: Map<string, Uint8Array> = new Map();

  constructor(store: StagedStore, keys: StateKeys) {
    this.#store = store;
    this.#keys = keys;
  }

  write(header: StateHeader): void {
    const keys = this.#keys;
    if (!hasRule(header.clusterVersion, 'splitHeader')) return this.#store.defer(keys.header, encodeHeader(header));
    const { replicaRegions, voters, removals, removedLives, roles } = header;
    const { live, retired } = splitRetiredPart(header);
    const reports: Map<RegionId, RegionReport> = new Map();
    const regions = Array.from(header.regions.values(), (one) => {
      if (one.report !== null) reports.set(one.region, one.report);
      return { ...one, report: null };
    });
    const rest = { ...header, ...live, regions: new Map(), replicaRegions: new Map(), voters: undefined };
    this.#store.defer(keys.header, encodeHeader(rest));
    this.#writeIfChanged(
      keys.directory,
      encoded(directoryLayout, { regions, replicaRegions, voters, removals, removedLives, retired, roles }),
    );
    this.#writeIfChanged(keys.reports, encoded(reportsLayout, reports));
  }

  #writeIfChanged(key: string, bytes: Uint8Array): void {
    const written = this.#written.get(key);
    if (written !== undefined && equalBytes(written, bytes)) return;
    this.#written.set(key, bytes);
    this.#store.defer(key, bytes);
  }
}
