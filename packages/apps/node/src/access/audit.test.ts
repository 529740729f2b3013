import { utf8Encode } from '@skerry/base';
import { rolloutKeys } from '@skerry/delivery-records';
import type { ClientRequest } from '@skerry/replica';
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

function linesOf(operation: ClientRequest['operation']): unknown[] {
  const lines: string[] = [];
  new Audit(capturingLog(lines), [], () => 0).recordDecision('ana', { operation }, null);
  return lines.map((line): unknown => JSON.parse(line));
}

const bypassing = { kind: 'txn', compares: [], otherwise: [], consistent: true, bypass: 'incident' } as const;

it('the line of a bypass names the lease or the deadline that will delete its keys', () => {
  const expiry = { kind: 'in', ms: 5 } as const;
  const set = { kind: 'set', key: 'a', value: utf8Encode('1') } as const;
  const single = { consistent: true, bypass: 'incident' };
  expect(linesOf({ ...set, ...single, lease: '7' })).toMatchObject([{ keys: ['a'], lease: '7' }]);
  expect(linesOf({ ...set, ...single, expiry })).toMatchObject([{ keys: ['a'], expiry }]);
  expect(linesOf({ kind: 'expire', key: 'a', ...single, expiry })).toMatchObject([{ keys: ['a'], expiry }]);
  const then = [set, { ...set, key: 'b', lease: '7' }, { ...set, key: 'c', expiry }, { ...set, key: 'd', lease: '7' }];
  expect(linesOf({ ...bypassing, then, otherwise: [{ ...set, lease: '8' }] })).toMatchObject([
    { keys: ['a'] },
    { keys: ['b', 'd'], lease: '7' },
    { keys: ['c'], expiry },
    { keys: ['a'], lease: '8' },
  ]);
});

it('the start of a rollout with a bypass is audited with the keys of its candidate, and without their values', () => {
  const changes = [{ key: 'shop/a', value: 'secret', replaces: null }];
  const key = rolloutKeys('shop/').start('r1');
  const lines = linesOf({ ...bypassing, then: [{ kind: 'set', key, value: utf8Encode(JSON.stringify({ changes })) }] });
  expect(lines).toMatchObject([
    { what: 'txn with a bypass', keys: [key] },
    { what: 'rollout start with a bypass', keys: ['shop/a'], prefix: 'shop/', rollout: 'r1', bypass: 'incident' },
  ]);
  expect(JSON.stringify(lines)).not.toContain('secret');
});
