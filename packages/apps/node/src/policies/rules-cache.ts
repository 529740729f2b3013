import { schemaKeys, schemaPrefixOf } from '@skerry/delivery-records';
import type { Storage, StorageWrite } from '@skerry/replica';
import { schemaRecordsPrefix } from '../delivery/checks/record-access/schema-changes.ts';
import { accessPrefix, isSchemaKey, schemaPrefix } from '../callers/records.ts';

const accessKey = 'server/access';
/** Schemas can be large, so each has a storage key of its own. */
const schemaRange = { from: 'server/schema/', to: 'server/schema0' };
/** The schemas of prefixes are cached in a range of their own, apart from an operator's schemas. */
const prefixSchemaRange = { from: 'server/prefix-schemas/', to: 'server/prefix-schemas0' };

export type CacheStorage = Pick<Storage, 'get' | 'scan' | 'submit'>;

/** The encoded records, by their key in the store. */
export type RuleRecords = ReadonlyMap<string, Uint8Array>;

/**
 * Keeps the latest records under a prefix of the system keys on this node's disk. Their partitions may be hosted only
 * on other nodes, which can be unreachable when this node starts.
 */
export interface RecordCache {
  readonly prefix: string;
  /** True if a change of the records can change the rights of callers. */
  readonly holdsRights: boolean;
  /** False for the keys under `prefix` that the node does not need. */
  includes(key: string): boolean;
  /** Null if this node has never cached the records. */
  read(): RuleRecords | null;
  save(records: RuleRecords, changedKeys: ReadonlySet<string>): void;
}

/** The access rules, the protections and freezes, and the operators' schemas. */
export class RulesCache implements RecordCache {
  readonly prefix: string = accessPrefix;
  readonly holdsRights = true;
  readonly #storage: CacheStorage;
  /** The stored access rules. */
  #storedJson: string | null;

  constructor(storage: CacheStorage) {
    this.#storage = storage;
    const bytes = storage.get(accessKey);
    this.#storedJson = bytes === undefined ? null : new TextDecoder().decode(bytes);
  }

  includes(): boolean {
    return true;
  }

  read(): RuleRecords | null {
    if (this.#storedJson === null) return null;
    const access = Object.entries(JSON.parse(this.#storedJson) as Readonly<Record<string, string>>);
    const records = new Map<string, Uint8Array>(access.map(([key, value]) => [key, Buffer.from(value, 'base64')]));
    for (const { key, value } of this.#storage.scan(schemaRange))
      records.set(schemaPrefix + key.slice(schemaRange.from.length), new Uint8Array(value));
    return records;
  }

  save(records: RuleRecords, changedKeys: ReadonlySet<string>): void {
    const writes: StorageWrite[] = [...changedKeys].filter(isSchemaKey).map((key) => ({
      key: schemaRange.from + key.slice(schemaPrefix.length),
      value: records.get(key) ?? null,
    }));
    const access = [...records].filter(([key]) => !isSchemaKey(key));
    const text = JSON.stringify(
      Object.fromEntries(access.map(([key, value]) => [key, Buffer.from(value).toString('base64')])),
    );
    if (text !== this.#storedJson) writes.push({ key: accessKey, value: new TextEncoder().encode(text) });
    this.#storedJson = text;
    submit(this.#storage, writes);
  }
}

/** The schema records of prefixes that are in force. */
export class PrefixSchemasCache implements RecordCache {
  readonly prefix: string = schemaRecordsPrefix;
  readonly holdsRights = false;
  readonly #storage: CacheStorage;

  constructor(storage: CacheStorage) {
    this.#storage = storage;
  }

  includes(key: string): boolean {
    return schemaPrefixOf(key) !== null;
  }

  read(): RuleRecords {
    const records = new Map<string, Uint8Array>();
    for (const { key, value } of this.#storage.scan(prefixSchemaRange))
      records.set(schemaKeys(key.slice(prefixSchemaRange.from.length)).current, new Uint8Array(value));
    return records;
  }

  save(records: RuleRecords, changedKeys: ReadonlySet<string>): void {
    const writes = [...changedKeys].map((key) => ({
      key: `${prefixSchemaRange.from}${schemaPrefixOf(key)}`,
      value: records.get(key) ?? null,
    }));
    submit(this.#storage, writes);
  }
}

/** Only the next start needs the records, and the node learns of a failing disk from its other writes. */
function submit(storage: CacheStorage, writes: StorageWrite[]): void {
  if (writes.length > 0) storage.submit(writes).catch(() => {});
}
