// The fixture `local-backups`: the three files that `bad-writes/drill.ts` saves after a remote write has halted two regions.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { mergeBackups } from '../../../packages/apps/cli/src/commands/backup/merge.ts';
import { testTerminal } from '../../../packages/apps/cli/src/testing/test-terminal.ts';
import { fixturePath } from './folders.ts';

test('the local backups of release 0.7 merge with their unreplicated and pending writes', async () => {
  const inputs = ['n1.jsonl', 's1.jsonl', 'w1.jsonl'].map((name) => {
    const input = readFileSync(join(fixturePath('local-backups'), name), 'utf8');
    return { name, bytes: () => testTerminal({ input }).input() };
  });
  const { signal } = new AbortController();
  const { pieces, warnings } = await mergeBackups(inputs, { without: ['shop/limit'], allowIncomplete: false, signal });
  const lines = [...pieces]
    .join('')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { readonly skerry?: string });
  expect(warnings).toEqual([]);
  expect(lines.filter(({ skerry }) => skerry === undefined)).toMatchObject([
    { key: 'data/after', value: 'new' },
    { key: 'data/leased', lease: 'remote' },
    { key: 'data/orders', view: { total: '4' } },
    { key: 'data/pending', value: 'new' },
    { key: 'data/unreplicated', value: 'new' },
    { key: 'shop/limit', value: 'old' },
    { key: 'shop/mode', value: 'old' },
  ]);
  expect(lines.flatMap(({ skerry }) => skerry ?? []).join(' ')).toBe(
    'backup partition role role token token schema end',
  );
});
