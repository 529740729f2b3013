import { compare, type Plan } from '@skerry/delivery';
import { expect, test } from 'vitest';
import { planJson, planText } from './plan-output.ts';

function driftOf(path: string, text: string, { secret = false } = {}): Plan {
  const stored = new Map([[path, { value: Buffer.from('old-value'), version: '1' }]]);
  const snapshot = {
    prefix: 'p/',
    region: null,
    behind: false,
    unmanaged: 0,
    record: null,
    recordVersion: null,
    stored,
  };
  const plan = compare(new Map([[path, Buffer.from(text)]]), snapshot, () => false);
  const changedBy = { author: 'alice', message: path, timeMs: 0 };
  return { ...plan, entries: plan.entries.map((entry) => ({ ...entry, secret, changedBy })) };
}

test('backticks and line breaks in a key, a message or a file stay inside their Markdown code', () => {
  expect(planText(driftOf('a`\n# b`', '````\r<img>'), 'markdown', {}).split('\n')).toEqual([
    '#### drift `` p/a`\\n# b` ``',
    '',
    'Written outside of apply by `alice` at 1970-01-01T00:00:00.000Z: `` a`\\n# b` ``',
    '',
    '`````diff',
    '--- p/a`\\n# b` (stored)',
    '+++ p/a`\\n# b` (file)',
    '-old-value',
    '+````\\r<img>',
    '`````',
    '',
    'Plan for `p/`: 1 drifted',
    '',
    '',
  ]);
});

test('drift whose message starts with a commit is attributed to another apply', () => {
  expect(planText(driftOf('1a2b3c4 raise the limit', 'new'), 'table', {})).toContain(
    'Written by another apply than the recorded one, probably in another region, by alice',
  );
});

test('control characters do not reach the terminal', () => {
  const text = planText(driftOf('\u001b[2J', '\u001b[2J'), 'table', {});
  expect(text).toContain('+\\u001b[2J');
  expect(text).not.toContain('\u001b');
});

test.each(['table', 'markdown', 'json'])('the format %s shows secret values only on request', (format) => {
  const plan = driftOf('password', 'new-value', { secret: true });
  const print = (showSecrets: boolean): string =>
    format === 'json' ? JSON.stringify(planJson(plan, { showSecrets })) : planText(plan, format, { showSecrets });
  expect(print(false)).not.toMatch(/-value/);
  expect(print(true)).toMatch(/old-value.*new-value/s);
});
