import { expect, test } from 'vitest';
import { keysIn } from '../kv/import-source.ts';
import { TransferReport } from '../../shared/files/report.ts';
import { backupOf } from '../../testing/backups.ts';
import { readBackup } from './read.ts';

/** JSON writes each of these 12 MiB of control characters as six. */
const elements = Array.from({ length: 24 }, (_, at) => String(at).padEnd(512 * 1_024, '\u0001'));

async function* chunksOf(text: string): AsyncGenerator<Uint8Array> {
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length; at += 65_536) yield bytes.subarray(at, at + 65_536);
}

test('the line of a merged value in a backup may exceed 64 MiB', async () => {
  const text = backupOf([{ key: 'k', value: null, version: '1', view: { type: 'set', elements } }]);
  const kinds: string[] = [];
  for await (const { kind } of readBackup({ name: 'backup', bytes: () => chunksOf(text) })) kinds.push(kind);
  expect(kinds).toEqual(['head', 'key']);
});

test('the line of a merged value in an export may exceed 64 MiB', async () => {
  const lines = [{ skerry: 'export', format: 1 }, { key: 'k', type: 'set', elements }, { skerry: 'end' }];
  const input = chunksOf(lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
  const keys: string[] = [];
  for await (const { key } of keysIn(input, { name: 'input', copy: new TransferReport('imported'), withLeased: false }))
    keys.push(key);
  expect(keys).toEqual(['k']);
});
