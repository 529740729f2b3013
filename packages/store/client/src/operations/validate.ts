import { validateEntriesMax, type ValidateOperation, type Validation } from '@skerry/protocol';
import { answerOf } from '../answers.ts';
import { wrongKind } from '../arguments.ts';
import { entryBytes } from '../dispatch/txn-traits.ts';
import type { CallOptions } from '../types.ts';
import { checkKey, toBytesOrNull } from '../values.ts';
import type { CallRunner } from './call-runner.ts';

/** A value for `db.validate()`. A null value only asks which schemas apply to the key. */
export interface ValueToValidate {
  readonly key: string;
  readonly value: string | Uint8Array | null;
}

/** A larger value travels in a request of its own. */
const requestBytesMax = 512 * 1_024;

/** Implements `Client.validate`. It sends as many requests as the number and size of the values require. */
export async function validateValues(
  calls: CallRunner,
  values: readonly ValueToValidate[],
  given: CallOptions,
): Promise<Validation[]> {
  if (!Array.isArray(values)) throw wrongKind('values', 'an array of { key, value }', values);
  const all = values.map(({ key, value }) => ({ key: checkKey(key), value: toBytesOrNull(value, 'value') }));
  const options = calls.timeouts.startBulk(given);
  const results: Validation[] = [];
  for (const entries of batchesOf(all))
    results.push(...answerOf(await calls.ask({ kind: 'validate', entries }, options), 'validation').results);
  return results;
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
