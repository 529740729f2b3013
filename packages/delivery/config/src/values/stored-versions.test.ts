import { utf8Decode, utf8Encode } from '@skerry/base';
import { describe, expect, test } from 'vitest';
import type { FeedBatch } from './feed.ts';
import { decodeMemory } from './memory.ts';
import { StoredVersions, type Layered, type Notice } from './stored-versions.ts';

/** Follows `p/`. Events are written as `KEY=VALUE@VERSION`, and deletes as `KEY@VERSION`. */
class Reader {
  readonly notices: Notice['kind'][] = [];
  readonly versions: StoredVersions;

  constructor(earlier: Layered | null = null, values = earlier?.version.entries ?? new Map()) {
    const memory = earlier && decodeMemory(earlier.version.memory(), values);
    this.versions = new StoredVersions({ targets: ['p/'], isPrefix: true }, memory, ({ kind }) =>
      this.notices.push(kind),
    );
    const feed = { token: 'token', acceptLoss: () => {} };
    this.versions.setFeed({ feed, consistent: true, cluster: undefined, latest: null });
  }

  async take(coverage: FeedBatch['coverage'], text: string, isState = true): Promise<string | null> {
    const events = Array.from(text.matchAll(/(\w+)(?:=(\w+))?@(\d+)/g), ([, name, value, version = '']) => ({
      key: `p/${name}`,
      value: value === undefined ? null : utf8Encode(value),
      version: version.padStart(5, '0'),
    }));
    const isBehind = coverage !== 'complete' && coverage !== 'replaced';
    await this.versions.take({ events, isState, coverage, isBehind, region: 'r2' });
    return this.values;
  }

  get values(): string | null {
    const entries = this.versions.current()?.version.entries;
    const texts = Array.from(
      entries ?? [],
      ([name, raw]) => `${name}=${raw.kind === 'register' && utf8Decode(raw.bytes)}`,
    );
    return entries === undefined ? null : texts.toSorted().join(' ');
  }
}

/** The second transaction changed `a`, created `c` and deleted `d`. */
const first = 'a=1@1 d=1@1';
const second = 'a=2@2 c=2@2 d@2';

describe.each(['running', 'restarted'])('a %s instance', (kind) => {
  async function having(text: string): Promise<Reader> {
    const reader = new Reader();
    await reader.take('complete', text);
    return kind === 'running' ? reader : new Reader(reader.versions.current());
  }

  test("keeps all writes of a transaction that a lagging region lacks, reports those keys, and still applies that region's newer changes", async () => {
    const reader = await having(second);
    expect(await reader.take('partial', first)).toBe('a=2 c=2');
    expect(reader.versions.current()?.gap).toMatch(/^r2 returned older values .*: p\/a, p\/c, p\/d$/);
    expect(await reader.take('partial', 'a@3 e=3@3', false)).toBe('c=2 e=3');
    expect(await reader.take('complete', 'a@3 c=2@2 d@2 e=3@3')).toBe('c=2 e=3');
    expect([reader.versions.current()?.gap, reader.notices]).toEqual([null, []]);
  });

  test('deletes a key if a lagging region has a newer tombstone for it', async () => {
    expect(await (await having(second)).take('partial', 'a@3 d=1@1 e=3@3')).toBe('c=2 e=3');
  });

  test('does not restore a deleted key from a lagging region, even after more deletes than the instance can remember', async () => {
    const deletes = Array.from({ length: 1_500 }, (_, at) => `k${at}@${at + 10}`);
    const reader = await having(`a=1@1 ${deletes.join(' ')}`);
    expect(await reader.take('partial', 'a=1@1 k0=old@2 k1499=old@2 fresh=1@2000')).toBe('a=1 fresh=1');
  });

  test('adopts the whole stored state once the writes that it had seen are permanently lost', async () => {
    const reader = await having(second);
    expect(await reader.take('doubtful', `${first} e=3@3`)).toBe('a=2 c=2');
    expect(await reader.take('lost', '', false)).toBe('a=1 d=1 e=3');
    expect(reader.notices).toEqual(['reset']);
  });

  test('ignores the data of a recreated cluster until that cluster has values and acceptReplacement() is called', async () => {
    const reader = await having(second);
    expect([await reader.take('replaced', ''), reader.versions.isReplaced]).toEqual(['a=2 c=2', false]);
    expect([await reader.take('replaced', 'a=1@9 d=1@9', false), reader.versions.isReplaced]).toEqual([
      'a=2 c=2',
      true,
    ]);
    reader.versions.acceptReplacement();
    expect([reader.values, reader.notices]).toEqual(['a=1 d=1', ['reset']]);
  });

  test('drops all its values, with a warning, if all keys were really deleted', async () => {
    const reader = await having(second);
    expect([await reader.take('complete', 'a@3'), reader.notices]).toEqual(['', ['empty']]);
  });
});

test('an instance that lost its saved values but kept their key versions refuses older values from a lagging region', async () => {
  const earlier = new Reader();
  await earlier.take('complete', second);
  const reader = new Reader(earlier.versions.current(), new Map());
  expect(await reader.take('partial', first)).toBeNull();
  expect(await reader.take('partial', second, false)).toBe('a=2 c=2');
});

test('an instance that has no values yet starts from a snapshot that may be incomplete', async () => {
  expect(await new Reader().take('doubtful', first)).toBe('a=1 d=1');
});
