import type { Client } from '@skerry/client';
import { validateEntriesMax, violationText } from '@skerry/protocol';
import { CliError, exitCode } from '@skerry/processes';
import { isTypedError } from '../../shared/base/typed-error.ts';
import type { ApplyOptions } from '../types/apply-record.ts';
import { countOf, visible } from '../../shared/output/format.ts';
import type { BackupKey } from './read.ts';

const listedMax = 20;
const batchBytesMax = 4 * 1_024 * 1_024;
export const skipAdvice = 'add --skip-schema, which needs the right to operate';

/** Refuses a restore that the cluster's schemas would stop halfway. `keys` are those that it is about to write. */
export async function requireValid(db: Client, keys: AsyncIterable<BackupKey>, call: ApplyOptions): Promise<void> {
  const listed: string[] = [];
  let count = 0;
  for await (const batch of validationBatches(keys)) {
    for (const text of await violationsOf(db, batch, call)) if (count++ < listedMax) listed.push(`  ${visible(text)}`);
  }
  if (count === 0) return;
  const lines = [
    `SCHEMA_VIOLATION: the cluster's schemas reject ${countOf(count, 'value')} of the backup. Nothing was changed`,
    ...listed,
    ...(count > listedMax ? [`  and ${count - listedMax} more`] : []),
    `To restore it anyway, ${skipAdvice}`,
  ];
  throw new CliError(lines.join('\n'), exitCode.refused);
}

async function* validationBatches(keys: AsyncIterable<BackupKey>): AsyncGenerator<BackupKey[]> {
  let batch: BackupKey[] = [];
  let bytes = 0;
  for await (const key of keys) {
    bytes += key.bytes;
    if (batch.push(key) < validateEntriesMax && bytes < batchBytesMax) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  yield batch;
}

/** The first violation of each key that has one. */
async function violationsOf(
  db: Client,
  batch: readonly BackupKey[],
  { consistent: _, ...call }: ApplyOptions,
): Promise<string[]> {
  const values = batch.map(({ key, stored }) => ({ key, value: stored.type === 'register' ? stored.value : null }));
  const results = await db.validate(values, call).catch((error: unknown) => {
    // A rewind needs no right to read.
    if (isTypedError(error) && error.code === 'FORBIDDEN') return [];
    throw error;
  });
  return batch.flatMap(({ key, stored }, at) => {
    const [violation] = results[at]?.violations ?? [];
    const [schema] = results[at]?.schemas ?? [];
    if (violation !== undefined) return [violationText(key, violation)];
    if (schema === undefined || stored.type === 'register') return [];
    return [`${key}: must be a register, not a ${stored.type} (schema "${schema}")`];
  });
}
