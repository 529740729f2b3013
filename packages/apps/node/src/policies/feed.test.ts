import { utf8Decode, utf8Encode } from '@skerry/base';
import { schemaKeys } from '@skerry/delivery-records';
import type { WatchPage } from '@skerry/replica';
import { expect, it } from 'vitest';
import { OpenRequests } from '../requests/requests.ts';
import { RulesFeed } from './feed.ts';
import { PrefixSchemasCache, RulesCache } from './rules-cache.ts';
import { roleKey, schemaPrefix } from '../callers/records.ts';
import { systemRuntime } from '../runtime/system-runtime.ts';

/** Starts a node's feed on this disk. `known` contains the rules that the feed has applied. */
function start(disk: Map<string, Uint8Array>, Cache: typeof RulesCache | typeof PrefixSchemasCache = RulesCache) {
  const written: string[] = [];
  const kept = new Cache({
    get: (key) => disk.get(key),
    scan: ({ from, to }) =>
      [...disk].filter(([key]) => from <= key && key < to).map(([key, value]) => ({ key, value })),
    submit: async (writes) => {
      for (const { key, value } of writes) {
        written.push(key);
        if (value === null) disk.delete(key);
        else disk.set(key, value);
      }
    },
  });
  const known = new Map<string, string | null>();
  const requests = new OpenRequests({ request: () => {}, cancel: () => {}, watchReady: () => {} });
  const feed = new RulesFeed({ requests, runtime: systemRuntime }, kept, (changes) => {
    for (const { key, value } of changes) {
      if (value === null) known.delete(key);
      else known.set(key, utf8Decode(value));
    }
  });
  const receive = (records: Record<string, string>, reset?: WatchPage['reset']) => {
    const events = Object.entries(records).map(([key, text]) => ({ key, value: utf8Encode(text), version: '1' }));
    feed.onAnswer(0, { kind: 'watch', events, cursor: '', ...(reset && { reset }) });
  };
  return { known: () => Object.fromEntries(known), receive, written };
}

const [role, a, b] = [roleKey('app'), `${schemaPrefix}a`, `${schemaPrefix}b`] as const;

it('a restarted node enforces its cached access rules and schemas until a current snapshot arrives, and then drops the deleted ones', () => {
  const disk = new Map<string, Uint8Array>();
  start(disk).receive({ [role]: 'role', [a]: 'a', [b]: 'b' }, 'last');
  const node = start(disk);
  expect(node.known()).toEqual({ [role]: 'role', [a]: 'a', [b]: 'b' });
  node.receive({ [a]: 'changed' }, 'more');
  node.receive({}, 'last');
  expect([node.known(), start(disk).known()]).toEqual([{ [a]: 'changed' }, { [a]: 'changed' }]);
});

it('a change of one schema writes no other record to the disk', () => {
  const node = start(new Map());
  node.receive({ [role]: 'role', [a]: 'a', [b]: 'b' }, 'last');
  node.written.length = 0;
  node.receive({ [role]: 'role', [a]: 'a', [b]: 'changed' }, 'last');
  expect(node.written).toEqual(['server/schema/b']);
});

it('a node caches only the active schemas of prefixes, under one storage key per prefix, separately from the access rules', () => {
  const [disk, shop, bank] = [new Map<string, Uint8Array>(), schemaKeys('shop/'), schemaKeys('bank/')];
  start(disk).receive({ [role]: 'role' }, 'last');
  const node = start(disk, PrefixSchemasCache);
  node.receive({ [shop.current]: 'shop', [shop.candidate]: 'next', [bank.current]: 'bank' }, 'last');
  node.written.length = 0;
  node.receive({ [bank.current]: 'changed' });
  expect(node.written).toEqual(['server/prefix-schemas/bank/']);
  expect(start(disk, PrefixSchemasCache).known()).toEqual({ [shop.current]: 'shop', [bank.current]: 'changed' });
  expect(start(disk).known()).toEqual({ [role]: 'role' });
});
