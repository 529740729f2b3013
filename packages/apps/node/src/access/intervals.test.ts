import { inInterval, prefixInterval, rangeOperation, type ChangesOperation, type KeyInterval } from '@skerry/protocol';
import type { ClientRequest, NodeAnswer, RequestHandle } from '@skerry/replica';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { OpenRequests } from '../requests/requests.ts';
import { decide } from './decide.ts';
import { noRights, Rights, type AccessAction } from '../callers/rights.ts';
import { anyone } from '../callers/table.ts';

const rightsOf = (allow: AccessAction[], ...prefixes: string[]): Rights =>
  new Rights(prefixes.map((prefix) => ({ prefix, allow })));

const range = (interval: KeyInterval, filtered = false): ClientRequest['operation'] =>
  rangeOperation(interval, { consistent: true, staleReadPrefixes: [], filtered });

const decided = (operation: ClientRequest['operation'], rights: Rights) =>
  decide({ operation, timeoutMs: null }, rights);

describe('access to a key range', () => {
  it('is granted only if the rules allow each of its keys', () => {
    const text = fc.string({ unit: fc.constantFrom('a', 'b', 'c'), maxLength: 2 });
    // These keys lie in every gap that such prefixes and bounds can leave.
    const letters = ['', '!', 'a', 'b', 'c', 'd'];
    const keys = letters.flatMap((a) => letters.flatMap((b) => letters.map((c) => a + b + c)));
    fc.assert(
      fc.property(fc.array(text, { maxLength: 4 }), text, text, (prefixes, key, end) => {
        const rights = rightsOf(['read'], ...prefixes);
        const isAllowed = keys.every((one) => !inInterval(one, { key, end }) || rights.may('read', one));
        expect(decided(range({ key, end }), rights).kind).toBe(isAllowed ? 'pass' : 'refuse');
      }),
      { numRuns: 500 },
    );
  });

  it('limits a filtered read to the prefixes that the caller may read, and ignores the prefixes that the caller supplies', () => {
    const operation = { ...range(prefixInterval('a'), true), within: ['a/secret/'] };
    const decision = decided(operation, rightsOf(['read'], 'a/1/', 'a/2/', 'b/'));
    expect(decision).toMatchObject({ request: { operation: { within: ['a/1/', 'a/2/'] } } });
    expect(decided(operation, noRights)).toMatchObject({ request: { operation: { within: [] } } });
  });

  it('needs read as well as watch for past values', () => {
    const watch = { kind: 'changes', key: 'a' } as const;
    const operations = [watch, { ...watch, previous: true }, { ...watch, fromRevision: 1 }] as const;
    const kinds = (allow: AccessAction[]) => operations.map((one) => decided(one, rightsOf(allow, 'a')).kind);
    expect(kinds(['watch'])).toEqual(['pass', 'refuse', 'refuse']);
    expect(kinds(['read'])).toEqual(['refuse', 'refuse', 'refuse']);
    expect(kinds(['read', 'watch'])).toEqual(['pass', 'pass', 'pass']);
  });

  it('needs write on the empty prefix for a compaction', () => {
    const kinds = ['a', ''].map(
      (prefix) => decided({ kind: 'compact', key: '', revision: 1 }, rightsOf(['write'], prefix)).kind,
    );
    expect(kinds).toEqual(['refuse', 'pass']);
  });
});

/** One watch of a caller who may read and watch `a/` and `b/`. The test plays the replica. */
function watching(operation: ChangesOperation) {
  const open = new Set<RequestHandle>();
  const requests = new OpenRequests({
    request: (handle) => void open.add(handle),
    cancel: (handle) => void open.delete(handle),
    watchReady: () => {},
  });
  const token = { rights: rightsOf(['read', 'watch'], 'a/', 'b/') as Rights | null };
  const answers: NodeAnswer[] = [];
  const owner = { onAnswer: (_: number, answer: NodeAnswer) => void answers.push(answer) };
  const handle = requests.open(owner, { operation, timeoutMs: null }, { ...anyone, rights: () => token.rights });
  const allow = (...prefixes: string[]): void => {
    token.rights = rightsOf(['read', 'watch'], ...prefixes);
    requests.onRulesChanged();
  };
  const send = (): void =>
    requests.deliver([{ handle, answer: { kind: 'changes', events: [], revision: 1, latestRevision: 1, term: 1 } }]);
  return { open, requests, token, answers, allow, send };
}

describe('an open watch of changes', () => {
  it('stays open if changed rules still cover its range, and ends with FORBIDDEN when they no longer do', () => {
    const { open, requests, answers, allow, send } = watching({ kind: 'changes', ...prefixInterval('a/') });
    allow('a');
    send();
    allow('a/1');
    send();
    expect(answers).toMatchObject([{ kind: 'changes' }, { code: 'FORBIDDEN' }]);
    expect([open.size, requests.count]).toEqual([0, 0]);
  });

  it.each([[['a/']], [['a/', 'b/', 'c/']], [['']]])(
    'that is filtered by access rights ends when the allowed prefixes change to %j',
    (prefixes) => {
      const { answers, allow } = watching({ kind: 'changes', key: '', end: '', filtered: true });
      allow('b/', 'a/');
      expect(answers).toEqual([]);
      allow(...prefixes);
      expect(answers).toMatchObject([{ code: 'FORBIDDEN' }]);
    },
  );

  it('gets no further page once its token has expired', () => {
    const { open, token, answers, send } = watching({ kind: 'changes', key: 'a/1' });
    token.rights = null;
    send();
    expect(answers).toMatchObject([{ code: 'UNAUTHENTICATED' }]);
    expect(open.size).toBe(0);
  });
});
