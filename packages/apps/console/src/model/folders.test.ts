import { describe, expect, test } from 'vitest';
import { behind, childrenOf, type ListKeys } from './folders.ts';

const utf8 = (text: string): Buffer => Buffer.from(text);

/** Simulates a node's paginated listing, in the byte order of the keys, and counts the calls. */
function listing(all: readonly string[]): { readonly list: ListKeys; readonly calls: () => number } {
  const sorted = all.map((key) => ({ key, bytes: utf8(key) })).toSorted((a, b) => a.bytes.compare(b.bytes));
  let calls = 0;
  const list: ListKeys = async (prefix, { after, limit }) => {
    calls++;
    const bound = after === null ? null : utf8(after);
    const found = sorted.filter(
      ({ key, bytes }) => key.startsWith(prefix) && (bound === null || bytes.compare(bound) > 0),
    );
    const keys = found.slice(0, limit).map(({ key }) => key);
    return { keys, next: found.length > limit ? (keys.at(-1) ?? null) : null };
  };
  return { list, calls: () => calls };
}

const many = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, i) => `${prefix}${i}`);

describe('listing the children of a prefix', () => {
  test('returns each key and directory once and in order, even if they share a name', async () => {
    const { list } = listing(['a', 'a/b', 'a/c/d', 'b', 'a0', '/x']);
    const children = async (prefix: string): Promise<string[]> =>
      (await childrenOf(list, prefix, { count: 100 })).children.map(({ kind, path }) => `${kind} ${path}`);
    expect(await children('')).toEqual(['folder /', 'key a', 'folder a/', 'key a0', 'key b']);
    expect(await children('a/')).toEqual(['key a/b', 'folder a/c/']);
  });

  test('reads one page per directory, however many keys it contains', async () => {
    const { list, calls } = listing([...many('a/', 5_000), ...many('b/', 5_000), ...many('c/', 5_000), 'd']);
    const { children, next } = await childrenOf(list, '', { count: 100 });
    expect(children.map(({ path }) => path)).toEqual(['a/', 'b/', 'c/', 'd']);
    expect([next, calls()]).toEqual([null, 4]);
  });

  test('paginates without omitting or repeating a child', async () => {
    const folders = many('f', 200).flatMap((name) => many(`${name}/`, 70));
    const { list } = listing([...folders, ...many('k', 150)]);
    const seen: string[] = [];
    for (let after: string | null = null; ;) {
      const { children, next } = await childrenOf(list, '', { after, count: 30 });
      seen.push(...children.map(({ path }) => path));
      if (next === null) break;
      after = next;
    }
    expect(seen).toHaveLength(350);
    expect(new Set(seen).size).toBe(350);
  });

  test('skips a directory with a cursor that fits the key size limit and precedes the next key', () => {
    expect(utf8(behind(`${'a'.repeat(1_020)}/`)).length).toBeLessThanOrEqual(1_024);
    expect(Buffer.compare(utf8(behind('a/')), utf8('a0'))).toBe(-1);
  });
});
