import { ByteReader, equalBytes, type RegionId, type ReplicaId } from '@skerry/base';
import type { StorageReader } from '../ports/storage.ts';
import type { StateKeys } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';
import { isAtLeast } from './cluster-version.ts';
import { decodeHeader, encodeHeader, type StateHeader } from './header.ts';
import { encoded, list, map, region, replica } from './record.ts';
import { regionLayout, reportLayout, type RegionRecord, type RegionReport } from './regions/region-record.ts';
import { voterRecordLayout } from './regions/voter-record.ts';
import { tagged } from './tagged.ts';

/*
 * The header changes with every entry. From cluster version 0.5, its parts that grow with the number of regions and
 * change less often have two records of their own: the *directory*, and the other regions' *reports*.
 */

interface Directory extends Pick<StateHeader, 'voters'> {
  /** Without their reports. */
  readonly regions: readonly RegionRecord[];
  readonly replicaRegions: Map<ReplicaId, RegionId>;
}

const directoryLayout = tagged<Directory>({
  regions: [1, list(regionLayout)],
  replicaRegions: [2, map(replica, region)],
  voters: [3, voterRecordLayout],
});
const reportsLayout = map(region, reportLayout);

/** Returns the whole header of the state under `keys`, or null if there is no such state. */
export function readHeader(storage: Pick<StorageReader, 'get'>, keys: StateKeys): StateHeader | null {
  const record = storage.get(keys.header);
  if (record === undefined) return null;
  const header = decodeHeader(record);
  const [directory, reports] = [storage.get(keys.directory), storage.get(keys.reports)];
  if (!isAtLeast(header.clusterVersion, 5) || directory === undefined || reports === undefined) return header;
  const { regions = [], ...fields } = directoryLayout.read(new ByteReader(directory.slice()));
  const reportOf = reportsLayout.read(new ByteReader(reports.slice()));
  const records = regions.map((one) => [one.region, { ...one, report: reportOf.get(one.region) ?? null }] as const);
  return { ...header, ...fields, regions: new Map(records) };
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
    if (!isAtLeast(header.clusterVersion, 5)) return this.#store.defer(keys.header, encodeHeader(header));
    const { replicaRegions, voters } = header;
    const reports: Map<RegionId, RegionReport> = new Map();
    const regions = Array.from(header.regions.values(), (record) => {
      if (record.report !== null) reports.set(record.region, record.report);
      return { ...record, report: null };
    });
    const rest = { ...header, regions: new Map(), replicaRegions: new Map(), voters: undefined };
    this.#store.defer(keys.header, encodeHeader(rest));
    this.#writeIfChanged(keys.directory, encoded(directoryLayout, { regions, replicaRegions, voters }));
    this.#writeIfChanged(keys.reports, encoded(reportsLayout, reports));
  }

  #writeIfChanged(key: string, bytes: Uint8Array): void {
    const written = this.#written.get(key);
    if (written !== undefined && equalBytes(written, bytes)) return;
    this.#written.set(key, bytes);
    this.#store.defer(key, bytes);
  }
}
