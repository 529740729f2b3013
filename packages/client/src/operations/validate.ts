import { validateEntriesMax, type ClientLimits, type ValidateOperation, type Validation } from '@skerry/protocol';
import { answerOf } from '../answers.ts';
import { wrongKind } from '../arguments.ts';
import { entryBytes } from '../dispatch/txn-traits.ts';
import type { CallOptions } from '../types.ts';
import { checkKey, toBytesOrNull } from '../values.ts';
import { ClusterCalls } from './cluster-calls.ts';

/** A value for `db.validate()`. A null value only asks which schemas apply to the key. */
export interface ValueToValidate {
  readonly key: string;
  readonly value: string | Uint8Array | null;
}

/** A larger value travels in a request of its own. */
const requestBytesMax = 512 * 1_024;

/** The client's calls on schemas. */
export abstract class SchemaCalls extends ClusterCalls {
  /** The limits of the connected node, or null while there is none. */
  abstract get limits(): ClientLimits | null;

  /** Validates values as a write would, and writes nothing. It needs read access to the keys, and returns one result for each. */
  async validate(
    values: readonly ValueToValidate[],
    options: Pick<CallOptions, 'blocking' | 'timeoutMs' | 'signal' | 'failover'> = {},
  ): Promise<Validation[]> {
    if (!Array.isArray(values)) throw wrongKind('values', 'an array of { key, value }', values);
    const all = values.map(({ key, value }) => ({ key: checkKey(key), value: toBytesOrNull(value, 'value') }));
    const results: Validation[] = [];
    for (const entries of batchesOf(all))
      results.push(...answerOf(await this.ask({ kind: 'validate', entries }, options), 'validation').results);
    return results;
  }
}

function* batchesOf(entries: ValidateOperation['entries']): Generator<ValidateOperation['entries']> {
  let [start, bytes] = [0, 0];
  for (const [at, entry] of entries.entries()) {
    bytes += entryBytes(entry);
    if (at === start || (bytes <= requestBytesMax && at - start < validateEntriesMax)) continue;
    yield entries.slice(start, at);
    [start, bytes] = [at, entryBytes(entry)];
  }
  if (start < entries.length) yield entries.slice(start);
}
