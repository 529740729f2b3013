// The fixture `format-9-shared-fate`: single records in hexadecimal, which a recorded data directory rarely has.
import { nodeId, partitionId, replicaId, utf8Encode } from '@skerry/base';
import { expect, test } from 'vitest';
import { HistoryConflictRecord } from '../../../packages/store/replica/src/node/records/history-conflict.ts';
import { RecoveryRecord } from '../../../packages/store/replica/src/node/records/restored.ts';
import {
  decodeKeyRecord,
  encodeKeyRecord,
  type KeyRecord,
} from '../../../packages/store/replica/src/state/values/key-record.ts';
import { MemoryStorage } from '../../../packages/store/replica/src/store/memory-storage.ts';
import { StagedStore } from '../../../packages/store/replica/src/store/staged-store.ts';
import { World } from '../../../packages/store/replica/src/testing/world.ts';
import type { CoreOptions } from '../../../packages/store/replica/src/index.ts';
import { readJson } from './folders.ts';

const records = readJson<Record<string, string>>('format-9-shared-fate', 'records.json');
const recorded = (name: string): Uint8Array => new Uint8Array(Buffer.from(records[name] ?? '', 'hex'));
const hex = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString('hex');
const writer = replicaId(1);

function storeWith(...keys: readonly string[]): StagedStore {
  const store = new StagedStore(new MemoryStorage());
  for (const key of keys) store.put(key, recorded(key));
  return store;
}

test('the record of a conflicting history keeps its key and its bytes', () => {
  const conflict = [{ partition: partitionId(1), index: 300, leader: nodeId('n2') }];
  // The record reads only the options of a recovery, which this start lacks.
  const options = {} as CoreOptions;
  const store = storeWith();
  new HistoryConflictRecord(options, store).record(conflict);
  expect(hex(store.get('m/conflict'))).toBe(records['m/conflict']);
  expect(new HistoryConflictRecord(options, storeWith('m/conflict')).value).toEqual(conflict);
});

test('the record of the wait after a restore keeps its key and its bytes', () => {
  const store = storeWith();
  const recovery = new RecoveryRecord(writer, store);
  recovery.record(writer, [], [3, 300]);
  recovery.beginWait();
  expect(hex(store.get('m/restore-wait'))).toBe(records['m/restore-wait']);
  expect(new RecoveryRecord(writer, storeWith('m/restore-wait')).isWaiting).toBe(true);
});

test('a replica that starts with the record of a divergence stays out of service', () => {
  const world = new World();
  world.run(1_500);
  world.crash('n1');
  world.restore('n1', [...world.backup('n1'), { key: 'r/0000/diverged', value: recorded('r/0000/diverged') }]);
  world.start('n1');
  expect(world.core('n1').status.outOfService()).toEqual([{ kind: 'diverged', partition: 0, index: 300 }]);
});

test('the record of a key with a renewed deadline keeps its bytes', () => {
  const stamp = { wallMs: 1_800_000_000_000, counter: 0, replica: writer };
  const dot = { replica: writer, sequence: 1 };
  const register = { type: 'register', stamp, dot, value: utf8Encode('v'), replaces: null } as const;
  const record: KeyRecord = { value: { parts: [register] }, lease: null, given: null, indexedAtMs: 1_800_000_001_000 };
  expect(hex(encodeKeyRecord(record))).toBe(records['key record with indexedAtMs']);
  expect(decodeKeyRecord(recorded('key record with indexedAtMs'))).toMatchObject(record);
});
