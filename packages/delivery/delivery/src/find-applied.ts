import { SkerryError, type Client, type ConsistencyOptions } from '@skerry/client';
import { prefixesAbove, recordKey } from '@skerry/delivery-records';
import { decodeRecord, lastApplyOf, type LastApply } from './record.ts';

/** The last apply of a prefix. */
export interface Applied extends LastApply {
  readonly prefix: string;
}

/** The token does not cover the prefix, or no record can have such a key. */
const unavailable: ReadonlySet<string> = new Set(['FORBIDDEN', 'BAD_REQUEST', 'KEY_TOO_LONG']);

/**
 * Finds the apply record that manages `key`. Resolves to null if there is none, or if the token may not read it.
 * The reads are local by default, so they need no quorum.
 */
export async function findApplied(
  db: Pick<Client, 'get'>,
  key: string,
  options: ConsistencyOptions = {},
): Promise<Applied | null> {
  const read = async (prefix: string): Promise<Applied | null> => {
    try {
      const { value } = await db.get(recordKey('apply', prefix), {
        consistent: false,
        blocking: true,
        ...options,
        as: 'bytes',
      });
      const record = value && decodeRecord(value);
      if (record?.hashes.has(key.slice(prefix.length)) !== true) return null;
      return { prefix, ...lastApplyOf(record) };
    } catch (error) {
      if (error instanceof SkerryError && unavailable.has(error.code)) return null;
      throw error;
    }
  };
  return (await Promise.all(prefixesAbove(key).map(read))).find((applied) => applied !== null) ?? null;
}
