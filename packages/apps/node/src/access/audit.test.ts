import { rolloutKeys } from '@skerry/delivery-records';
import { expect, it } from 'vitest';
import { capturingLog } from '../testing/logs.ts';
import { Audit } from './audit.ts';

it('repeated reads of a rollout record that contains no configuration values are audited once per minute and caller', () => {
  const lines: string[] = [];
  let nowMs = 0;
  const audit = new Audit(capturingLog(lines), ['shop/'], () => nowMs);
  const operation = { kind: 'get', key: rolloutKeys('shop/').current, consistent: true } as const;
  for (; nowMs < 150_000; nowMs += 1_000) for (const who of ['a', 'b']) audit.recordDecision(who, { operation }, null);
  expect(lines.map((line) => (JSON.parse(line) as { who: string }).who).join('')).toBe('ababab');
});

it('a change of a deadline is audited with that deadline', () => {
  const lines: string[] = [];
  const expiry = { kind: 'in', ms: 5 } as const;
  const operation = { kind: 'expire', key: 'shop/a', expiry, consistent: true } as const;
  new Audit(capturingLog(lines), ['shop/'], () => 0).recordDecision('ana', { operation }, null);
  expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject([{ who: 'ana', keys: ['shop/a'], expiry }]);
});
