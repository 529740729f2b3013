import type { ConflictRecord } from '../../shared/cluster/results.ts';
import { hiddenKeys, type SecretFlags } from '../../shared/history/secrets.ts';
import type { Invocation } from '../../shared/invocation/command.ts';
import type { Shown } from '../../shared/output/shown.ts';
import type { ShownRecord } from './explanation.ts';

/** The number of records whose keys one request checks. */
const batchSize = 64;

export function registerBytes(shown: Shown | null): Uint8Array | null {
  return shown?.type === 'register' ? shown.value : null;
}

/** Marks the records whose values the output hides. */
export async function* markingSecrets(
  invocation: Invocation,
  flags: SecretFlags,
  records: AsyncIterable<ConflictRecord> | Iterable<ConflictRecord>,
): AsyncGenerator<ShownRecord> {
  const marked = async (batch: readonly ConflictRecord[]): Promise<ShownRecord[]> => {
    const values = batch.map(({ key, loser, winner }) => ({
      key,
      from: registerBytes(loser),
      to: registerBytes(winner),
    }));
    const hidden = await hiddenKeys(invocation, flags, values);
    return batch.map((record) => (hidden.has(record.key) ? { ...record, hidden: true } : record));
  };
  const batch: ConflictRecord[] = [];
  for await (const record of records) if (batch.push(record) === batchSize) yield* await marked(batch.splice(0));
  yield* await marked(batch);
}
