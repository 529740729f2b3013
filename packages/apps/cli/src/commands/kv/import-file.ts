import { forEachLimited, TextError } from '@skerry/base';
import { CliError, exitCode } from '@skerry/processes';
import type { Terminal } from '../../shared/base/terminal.ts';
import type { ClientInvocation } from '../../shared/cluster/client-invocation.ts';
import { readClusterClock, type ClusterClock } from '../../shared/cluster/cluster-clock.ts';
import { countOf } from '../../shared/output/format.ts';
import { Spinner } from '../../shared/output/spinner.ts';
import { storedBytes, type ExportedKey } from '../types/records.ts';
import { applyStored, type ApplyOptions } from '../types/apply-record.ts';
import { CorruptDataError } from '../../shared/files/decompress.ts';
import type { EntryOptions } from './entry-encoding.ts';
import { keysIn } from './import-source.ts';
import { LineError } from '../../shared/files/lines.ts';
import { lockKeySkipReason } from '../../shared/files/lock-keys.ts';
import { requireSeparator, type PrefixOptions } from './prefix-join.ts';
import { mayHaveApplied, refusalOf } from '../../shared/files/refusal.ts';
import { type TransferReport } from '../../shared/files/report.ts';
import { ValueWriter } from '../types/value-writer.ts';

export interface FileImport extends EntryOptions, PrefixOptions {
  /** What errors call the input. */
  readonly name: string;
  readonly call: ApplyOptions;
  readonly concurrency: number;
  readonly withLeased: boolean;
  /** The file's size, for progress output, or null if it is unknown. */
  readonly totalBytes: number | null;
}

/** The limit on value bytes in flight. It is below the client's own limit. */
const bytesMax = 16 * 1_024 * 1_024;

interface Sized extends ExportedKey {
  readonly bytes: number;
}

/** Writes every key of an export by Skerry, Consul or etcd. An export in JSON Lines may be larger than memory. */
export async function importFile(
  input: (signal: AbortSignal) => AsyncIterable<Uint8Array>,
  { terminal, copy, ...invocation }: ClientInvocation & { readonly terminal: Terminal; readonly copy: TransferReport },
  { call, prefix, exactPrefix, concurrency, totalBytes, ...source }: FileImport,
): Promise<void> {
  const spinner = new Spinner(terminal);
  /** Stops reading after a failure, because the writer of a pipe may be slow. */
  const over = new AbortController();
  /** The last write in flight for each key. Writes of one key are chained, so that the later line wins. */
  const underWay = new Map<string, Promise<void>>();
  const context = { call, writer: new ValueWriter(invocation, call), existing: 'update' } as const;
  let clock: Promise<ClusterClock> | undefined;
  const hasExpired = async ({ expiresAtMs }: ExportedKey): Promise<boolean> =>
    expiresAtMs !== undefined && (await (clock ??= readClusterClock(invocation.db, call))).hasPassed(expiresAtMs);
  const apply = async (record: Sized): Promise<void> => {
    const { key, stored, bytes } = record;
    const reason = lockKeySkipReason(key);
    if (reason !== null) return copy.leaveOut({ name: key, reason });
    try {
      const result = (await hasExpired(record)) ? 'expired' : await applyStored(invocation, record, context);
      if (result === 'expired') return copy.leaveOut({ name: key, reason: 'the deadline has passed' });
      if (result === 'timeout')
        throw new CliError(
          `timeout at ${key} after ${countOf(copy.keys, 'key')}; it is safe to run the import again`,
          exitCode.timeout,
        );
      copy.written(key, bytes);
    } catch (error) {
      const refusal = refusalOf(error);
      if (refusal === null) {
        over.abort();
        // These types may take several writes, of which some may have succeeded.
        if (mayHaveApplied(error) || stored.type === 'set' || stored.type === 'multiRegister') copy.mayHaveWritten(key);
        throw error;
      }
      copy.skipKey({ name: key, ...refusal });
    }
  };
  let readBytes = 0;
  async function* counted(): AsyncGenerator<Uint8Array> {
    for await (const chunk of input(over.signal)) {
      readBytes += chunk.length;
      yield chunk;
    }
  }
  async function* records(): AsyncGenerator<Sized> {
    for await (const { key, stored, expiresAtMs } of keysIn(counted(), { copy, ...source })) {
      requireSeparator({ prefix, exactPrefix }, key);
      yield { key: `${prefix}${key}`, stored, expiresAtMs, bytes: storedBytes(stored) };
    }
  }
  const pool = { limit: concurrency, bytesMax, bytesOf: ({ bytes }: Sized) => bytes, signal: terminal.interrupted };
  try {
    await forEachLimited(records(), pool, async (record) => {
      const { key } = record;
      const write = (underWay.get(key) ?? Promise.resolve()).then(() => apply(record));
      underWay.set(key, write);
      try {
        await write;
      } finally {
        if (underWay.get(key) === write) underWay.delete(key);
      }
      const isReading = totalBytes !== null && readBytes < totalBytes;
      const share = isReading ? ` (${Math.floor((100 * readBytes) / totalBytes)} %)` : '';
      spinner.show(`Importing: ${countOf(copy.keys, 'key')}${share}`);
    });
  } catch (error) {
    const isBadInput = error instanceof LineError || error instanceof TextError || error instanceof CorruptDataError;
    if (!isBadInput) throw error;
    const before = copy.keys === 0 ? 'Nothing was imported' : `Imported ${countOf(copy.keys, 'key')} before the error`;
    throw new CliError(`${source.name}: ${error.message}. ${before}`);
  } finally {
    over.abort();
    spinner.end();
  }
}
