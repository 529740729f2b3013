import { replicaId, utf8Encode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { decodeChanges, encodeChanges, resolveChange, type Change } from './feed.ts';

const stamp = { wallMs: 1, counter: 2, replica: replicaId(3) };
const changeOf = (key: string, value: Uint8Array | null): Change => ({ key, stamp, typed: false, value });

describe('the change feed', () => {
  it('stores a value that is inside the log entry as an offset, and resolves it in any copy of that entry', () => {
    const memory = utf8Encode('......entry with a value in it and more......');
    const entry = memory.subarray(6, memory.length - 6);
    const value = entry.subarray(13, 18);
    const changes = [changeOf('a', value), changeOf('b', null), changeOf('c', utf8Encode('own'))];
    const bytes = encodeChanges(changes, entry);
    expect(Buffer.from(bytes).includes('value')).toBe(false);
    const later = utf8Encode(`${' '.repeat(99)}entry with a value in it and more`).subarray(99);
    expect(decodeChanges(bytes).map((change) => resolveChange(change, () => later))).toEqual(changes);
  });

  it('copies a value that is outside the log entry, even if both share a buffer', () => {
    const memory = utf8Encode('before entry after');
    const changes = [changeOf('a', memory.subarray(0, 6)), changeOf('b', memory.subarray(10, 18))];
    const bytes = encodeChanges(changes, memory.subarray(7, 12));
    const resolved = decodeChanges(bytes).map((change) =>
      resolveChange(change, () => {
        throw new Error('the entry was asked for');
      }),
    );
    expect(resolved).toEqual(changes);
  });

  it('throws for an offset outside the log entry, instead of returning a wrong value', () => {
    const entry = utf8Encode('a longer entry');
    const bytes = encodeChanges([changeOf('a', entry.subarray(9))], entry);
    const [change] = decodeChanges(bytes);
    expect(() => resolveChange(change as NonNullable<typeof change>, () => utf8Encode('short'))).toThrow(
      /within its log entry/,
    );
  });
});
