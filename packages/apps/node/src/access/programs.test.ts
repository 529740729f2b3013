import type { KeyState, ProgramAnswer, ProgramStep } from '@skerry/protocol';
import type { ClientRequest } from '@skerry/replica';
import { pino } from 'pino';
import { expect, it } from 'vitest';
import { Audit } from './audit.ts';
import { decide } from './decide.ts';
import { leaseQueries } from './leases.ts';
import { Rights } from '../callers/rights.ts';

const value = Uint8Array.of(1);
const rights = new Rights([
  { prefix: 'r/', allow: ['read'] },
  { prefix: 'w/', allow: ['write'] },
]);

function requestOf(...steps: ProgramStep[]): ClientRequest {
  return { operation: { kind: 'program', steps, consistent: true }, timeoutMs: null };
}

it.each<[string, ProgramStep, string]>([
  ['put', { kind: 'put', key: 'w/k', value }, 'pass'],
  ['delete a range', { kind: 'delete', interval: { key: 'w/', end: 'w0' } }, 'pass'],
  ['delete a range that exceeds the prefix', { kind: 'delete', interval: { key: 'w/', end: 'w1' } }, 'refuse'],
  ['put with the previous value', { kind: 'put', key: 'w/k', value, report: 'previous' }, 'refuse'],
  ['delete with the previous value', { kind: 'delete', interval: { key: 'w/k' }, report: 'previous' }, 'refuse'],
])('write access alone allows only writes that reveal no value: %s', (_, step, kind) => {
  expect(decide(requestOf(step), rights).kind).toBe(kind);
});

it("the stored result of another caller's transaction program is filtered by the rights of the caller that receives it", () => {
  const entryOf = (key: string): KeyState => ({ key, value, createRevision: 2, modRevision: 2, changeCount: 1 });
  const entries = ['r/k', 'secret', 'w/k'].map(entryOf);
  const answer: ProgramAnswer = {
    kind: 'program',
    timeout: false,
    outcome: 'applied',
    revision: 2,
    term: 1,
    results: [{ kind: 'entries', entries, count: 3, more: false }],
    failures: [{ step: 0, reason: 'condition', found: entryOf('secret') }],
  };
  const resolve: ClientRequest = { operation: { kind: 'resolve', ticket: '' }, timeoutMs: null };
  for (const request of [requestOf({ kind: 'put', key: 'w/k', value }), resolve]) {
    const decision = decide(request, rights);
    expect(decision.kind === 'pass' && decision.responseFilter?.(answer, rights)).toMatchObject({
      results: [{ entries: [entryOf('r/k'), { key: 'w/k', value: null }] }],
      failures: [{ found: null }],
    });
  }
});

it('access is checked for the leases and sessions in both branches of a transaction program', () => {
  const then: ProgramStep[] = [{ kind: 'put', key: 'w/k', value, lease: 'l' }];
  const otherwise: ProgramStep[] = [{ kind: 'lock', action: 'acquire', key: 'w/k', value, session: 's' }];
  expect(leaseQueries(requestOf({ kind: 'branch', conditions: [], then, otherwise }), rights)).toMatchObject([
    { leaseQuery: { leases: ['l', 's'] } },
  ]);
});

it('the audit log names the audited keys of a transaction program, and each range that includes an audited key', () => {
  const lines: unknown[] = [];
  const audit = new Audit(pino({}, { write: (line) => void lines.push(JSON.parse(line)) }), ['billing/'], () => 0);
  const otherwise: ProgramStep[] = [
    { kind: 'put', key: 'billing/1', value, report: 'previous' },
    { kind: 'put', key: 'other', value },
    { kind: 'delete', interval: { key: 'a', end: 'c' }, report: 'previous' },
    { kind: 'read', read: { key: 'c', end: '' } },
  ];
  audit.recordDecision('ann', requestOf({ kind: 'branch', conditions: [], then: [], otherwise }), null);
  expect(lines).toMatchObject([
    { who: 'ann', what: 'program', action: 'write', keys: ['billing/1'] },
    { who: 'ann', what: 'program', action: 'write', keys: ['a'], end: 'c' },
    { who: 'ann', what: 'program', action: 'read', keys: ['billing/1'] },
    { who: 'ann', what: 'program', action: 'read', keys: ['a'], end: 'c' },
  ]);
});
