import type { Storage, StorageWrite } from '@skerry/replica';
import { isSchemaKey, schemaPrefix } from './records.ts';

const accessKey = 'server/access';
/** Schemas can be large, so each has a storage key of its own. */
const schemaKeys = { from: 'server/schema/', to: 'server/schema0' };

/** The encoded records, by their key in the store. */
export type RuleRecords = ReadonlyMap<string, Uint8Array>;

/**
 * Caches the latest access rules and schemas on this node's disk. Their partitions may be hosted only on other nodes,
 * which can be unreachable when this node starts.
 */
export class RulesCache {
  readonly #storage: Pick<Storage, 'get' | 'scan' | 'submit'>;
  /** The stored access rules. */
  #storedJson: string | null;

  constructor(storage: Pick<Storage, 'get' | 'scan' | 'submit'>) {
    this.#storage = storage;
    const bytes = storage.get(accessKey);
    this.#storedJson = bytes === undefined ? null : new TextDecoder().decode(bytes);
  }

  /** Null if this node has never cached the rules. */
  read(): RuleRecords | null {
    if (this.#storedJson === null) return null;
    const access = Object.entries(JSON.parse(this.#storedJson) as Readonly<Record<string, string>>);
    const records = new Map<string, Uint8Array>(access.map(([key, value]) => [key, Buffer.from(value, 'base64')]));
    for (const { key, value } of this.#storage.scan(schemaKeys))
      records.set(schemaPrefix + key.slice(schemaKeys.from.length), new Uint8Array(value));
    return records;
  }

  save(records: RuleRecords, changedKeys: ReadonlySet<string>): void {
    const writes: StorageWrite[] = [...changedKeys].filter(isSchemaKey).map((key) => ({
      key: schemaKeys.from + key.slice(schemaPrefix.length),
      value: records.get(key) ?? null,
    }));
    const access = [...records].filter(([key]) => !isSchemaKey(key));
    const text = JSON.stringify(
      Object.fromEntries(access.map(([key, value]) => [key, Buffer.from(value).toString('base64')])),
    );
    if (text !== this.#storedJson) writes.push({ key: accessKey, value: new TextEncoder().encode(text) });
    this.#storedJson = text;
    // Only the next start needs the records, and the node learns of a failing disk from its other writes.
    if (writes.length > 0) this.#storage.submit(writes).catch(() => {});
  }
}
