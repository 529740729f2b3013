import { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { RangeEntry } from '@skerry/protocol';
import { expect, test } from 'vitest';
import { RollbackMemory } from './rollback-memory.ts';

const entry = (bytes: number): RangeEntry => ({ key: 'k', value: new Uint8Array(bytes) }) as RangeEntry;

test('concurrent rollbacks share a memory budget until their responses end, and a small rollback proceeds even if the budget is used up', () => {
  const memory = new RollbackMemory(5_000_000);
  const begin = (raw = new EventEmitter()) => memory.reserverFor({ raw: raw as ServerResponse });
  const first = new EventEmitter();
  expect(begin()(entry(6_000_000))).toMatchObject({ code: 'LIMIT_EXCEEDED' });
  expect(begin(first)(entry(4_900_000))).toBeNull();
  expect(begin()(entry(2_000_000))).toMatchObject({ code: 'OVERLOADED' });
  expect(begin()(entry(500_000))).toBeNull();
  first.emit('close');
  expect(begin()(entry(4_000_000))).toBeNull();
});
