import type { ClientRequest, NodeAnswer, RequestHandle, WatchPage } from '@skerry/replica';
import { describe, expect, it } from 'vitest';
import { OpenRequests } from '../requests/requests.ts';
import { RulesFeed } from '../policies/feed.ts';
import { RulesCache } from '../policies/rules-cache.ts';
import { accessPrefix, roleKey } from '../callers/records.ts';
import { Rights } from '../callers/rights.ts';
import { AccessTable, anyone } from '../callers/table.ts';
import { TestIssuers } from '../testing/test-issuers.ts';
import { systemRuntime } from '../runtime/system-runtime.ts';

/** One watch of a caller whose role may watch `a/` and `b/`. The test plays the replica. */
function watching(key: string, prefix: boolean) {
  const open = new Map<RequestHandle, ClientRequest['operation']>();
  const requests = new OpenRequests({
    request: (handle, { operation }) => void open.set(handle, operation),
    cancel: (handle) => void open.delete(handle),
    watchReady: (handle) => void readied.push(handle),
  });
  const readied: RequestHandle[] = [];
  const table = new AccessTable({
    issuers: new TestIssuers().issuers,
    bootstrapToken: null,
    always: true,
    nowMs: () => 0,
  });
  const kept = new RulesCache({ get: () => undefined, scan: () => [], submit: () => Promise.resolve() });
  void new RulesFeed({ requests, runtime: systemRuntime }, kept, (changes) => table.apply(changes)).load();
  const [feed] = [...open].find(([, operation]) => 'key' in operation && operation.key === accessPrefix)!;
  open.clear();
  const allow = (...prefixes: string[]): void => {
    const value = Buffer.from(JSON.stringify({ rules: prefixes.map((one) => ({ prefix: one, allow: ['watch'] })) }));
    const events = [{ key: roleKey('app'), value, version: '1' }];
    requests.deliver([{ handle: feed, answer: { kind: 'watch', events, cursor: 'c' } }]);
  };
  allow('a/', 'b/');
  const caller = { ...anyone, rights: () => new Rights(table.roles.get('app')!.rules) };
  const answers: NodeAnswer[] = [];
  const request = { operation: { kind: 'watch', key, prefix, cursor: null }, timeoutMs: null } as const;
  const handle = requests.open({ onAnswer: (_, answer) => void answers.push(answer) }, request, caller);
  const send = (to: RequestHandle, keys: string[], reset?: WatchPage['reset']): void => {
    const events = keys.map((one) => ({ key: one, value: Uint8Array.of(1), version: '1' }));
    requests.deliver([{ handle: to, answer: { kind: 'watch', events, cursor: 'r:5', ...(reset && { reset }) } }]);
  };
  const current = (): RequestHandle => [...open.keys()][0]!;
  /** Disconnects, runs `meanwhile`, and resumes from the last cursor. Returns the cursor that the replica gets. */
  const resume = (meanwhile: () => void): unknown => {
    const { cursor } = answers.at(-1) as WatchPage;
    requests.cancel(handle);
    meanwhile();
    requests.open({ onAnswer: () => {} }, { ...request, operation: { ...request.operation, cursor } }, caller);
    return (open.get(current()) as { cursor: string }).cursor;
  };
  return { resume, requests, open, readied, answers, handle, allow, send, current };
}

describe('an open watch', () => {
  it('sends a new snapshot when its role loses a prefix, and again when the role regains the prefix', () => {
    const { requests, open, readied, answers, handle, allow, send, current } = watching('', true);
    for (const prefixes of [['a/'], ['a/', 'b/']]) {
      const previous = current();
      allow(...prefixes);
      expect([...open.values()]).toEqual([{ kind: 'watch', key: '', prefix: true, cursor: '', within: prefixes }]);
      send(previous, ['a/late']);
      requests.watchReady(handle);
      expect(readied.at(-1)).toBe(current());
      send(current(), ['a/1', 'b/1'], 'last');
    }
    expect(answers).toMatchObject([
      { reset: 'last', events: [{ key: 'a/1' }] },
      { reset: 'last', events: [{ key: 'a/1' }, { key: 'b/1' }] },
    ]);
    requests.cancel(handle);
    expect(open.size).toBe(0);
  });

  it('finishes the snapshot that it is sending before it starts a new snapshot for changed rules', () => {
    const { handle, allow, send, current } = watching('', true);
    send(handle, ['a/1'], 'more');
    allow('a/');
    allow('a/', 'b/');
    expect(current()).toBe(handle);
    send(handle, ['b/1'], 'last');
    expect(current()).not.toBe(handle);
  });

  it('of one key fails when its role loses that key', () => {
    const { open, answers, allow } = watching('b/1', false);
    allow('a/');
    expect(answers).toMatchObject([{ kind: 'error', code: 'FORBIDDEN' }]);
    expect(open.size).toBe(0);
  });

  it('continues when the rules change for other keys only', () => {
    const { handle, allow, current } = watching('a/', true);
    allow('a', 'c/');
    expect(current()).toBe(handle);
  });
});

describe('a resumed watch', () => {
  it.each([
    { change: 'gained a prefix', key: '', now: ['a/', 'b/', 'c/'], cursor: '' },
    { change: 'gained all keys', key: '', now: [''], cursor: '' },
    { change: 'lost a prefix', key: '', now: ['a/'], cursor: '' },
    { change: 'lost a part of the watched prefix', key: 'a/', now: ['a/x'], cursor: '' },
    { change: 'is unchanged', key: '', now: ['b/', 'a/'], cursor: 'r:5' },
    { change: 'changed for other keys', key: 'a/', now: ['a/', 'c/'], cursor: 'r:5' },
  ])('whose role $change meanwhile starts from cursor "$cursor"', ({ key, now, cursor }) => {
    const { handle, send, resume, allow } = watching(key, true);
    send(handle, ['a/1']);
    expect(resume(() => allow(...now))).toBe(cursor);
  });

  it('gets a new snapshot if the rules changed and changed back while the previous snapshot was being sent', () => {
    const { handle, send, resume, allow } = watching('', true);
    send(handle, ['a/1'], 'more');
    allow('a/');
    send(handle, ['b/1'], 'more');
    allow('a/', 'b/');
    send(handle, ['b/2'], 'last');
    expect(resume(() => {})).toBe('');
  });
});
