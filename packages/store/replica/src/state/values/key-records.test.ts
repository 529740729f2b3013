import { partitionId, replicaId, SeededRandom, utf8Decode, utf8Encode } from '@skerry/base';
import { registerValue } from '@skerry/crdt';
import { describe, expect, it } from 'vitest';
import { stateKeys } from '../../store/keys.ts';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { StagedStore } from '../../store/staged-store.ts';
import { encodeKeyRecord, viewKeyRecord, type KeyRecord } from './key-record.ts';
import { KeyRecords } from './key-records.ts';

const keys = stateKeys(partitionId(0), 0);

/** A storage that reuses the memory in which it returns values. */
class Memory extends MemoryStorage {
  gets = 0;

  override get(key: string): Uint8Array | undefined {
    this.gets++;
    return super.get(key);
  }
}

const largeBytes = 9 * 1_024 * 1_024;

function recordOf(text: string | Uint8Array): KeyRecord {
  const value = typeof text === 'string' ? utf8Encode(text) : text;
  const stamp = { wallMs: 1, counter: 0, replica: replicaId(1) };
  return {
    value: {
      parts: [
        {
          type: 'register',
          stamp,
          dot: { replica: replicaId(1), sequence: 1 },
          value,
          replaces: null,
        },
      ],
    },
    lease: null,
    given: null,
  };
}

function textOf(record: KeyRecord | null): string | null {
  const bytes = registerValue(record?.value ?? null);
  return bytes === null ? null : utf8Decode(bytes);
}

function made(): { memory: Memory; records: KeyRecords; save: () => void } {
  const memory = new Memory();
  const store = new StagedStore(memory);
  const save = (): void => {
    store.saveDeferred();
    const batch = store.takeBatch();
    if (batch === null) return;
    memory.enqueue(batch.writes);
    memory.flushOne();
    store.onDurable(batch.id);
  };
  return { memory, records: new KeyRecords(keys, store, { owns: () => true, header: {} }), save };
}

/** Returns a storage that holds `record` under the key `a`. */
function treeWith(record: KeyRecord): Memory {
  const memory = new Memory();
  memory.enqueue([{ key: keys.user('a'), value: encodeKeyRecord(record) }]);
  memory.flushOne();
  return memory;
}

describe('the records of keys', () => {
  it('are read from storage once for several reads in a row', () => {
    const memory = treeWith(recordOf('1'));
    const records = new KeyRecords(keys, new StagedStore(memory), { owns: () => true, header: {} });
    expect([textOf(records.read('a')), textOf(records.read('a'))]).toEqual(['1', '1']);
    expect(memory.gets).toBe(1);
  });

  it('return the last value that was put, despite many other writes, and null after a delete', () => {
    const { records, save } = made();
    for (let i = 0; i < 400; i++) {
      if (i % 3 > 0) records.read('a');
      records.put(`k${i % 90}`, recordOf(`value ${i}`));
      if (i % 20 === 0) records.put('a', recordOf(String(i)));
      if (i % 7 === 0) save();
    }
    expect(textOf(records.read('a'))).toBe('380');
    for (let i = 310; i < 400; i++) expect(textOf(records.read(`k${i % 90}`))).toBe(`value ${i}`);
    records.delete('a');
    expect(records.read('a')).toBeNull();
    save();
    expect(records.read('a')).toBeNull();
  });

  it('that are in frequent use are not read from storage again', () => {
    const { memory, records, save } = made();
    for (const key of ['a', 'b']) records.put(key, recordOf('0'));
    save();
    for (const key of ['a', 'b', 'a', 'b']) records.read(key);
    memory.gets = 0;
    for (let i = 1; i <= 10; i++) {
      const record = recordOf(String(i));
      for (const key of ['a', 'b']) records.put(key, record);
      expect(records.read('a')).toEqual(record);
      if (i % 5 === 0) save();
    }
    expect(memory.gets).toBe(0);
    expect(textOf(viewKeyRecord(memory.get(keys.user('a')) as Uint8Array))).toBe('10');
  });

  it('match a plain map through writes, deletes and saves', () => {
    const { records, save } = made();
    const random = new SeededRandom(1);
    const model = new Map<string, string>();
    for (let step = 0; step < 20_000; step++) {
      const key = `k${random.uint32() % 12}`;
      const dice = random.uint32() % 100;
      if (dice < 50) expect(textOf(records.read(key))).toBe(model.get(key) ?? null);
      else if (dice < 90) {
        records.put(key, recordOf(String(step)));
        model.set(key, String(step));
      } else if (dice < 94) {
        records.delete(key);
        model.delete(key);
      } else save();
    }
  });

  it('are evicted when later writes exceed the budget', () => {
    const { memory, records, save } = made();
    for (const key of ['a', 'b']) records.put(key, recordOf('0'));
    for (const key of ['a', 'b', 'a', 'b']) records.read(key);
    save();
    for (let i = 0; i < 2; i++) records.put('b', recordOf(new Uint8Array(largeBytes)));
    save();
    memory.gets = 0;
    expect(textOf(records.read('a'))).toBe('0');
    expect(memory.gets).toBe(1);
  });

  it('are cached only up to a limit, beyond which reads go to storage', () => {
    const text = 'x'.repeat(300_000);
    const memory = new Memory();
    memory.enqueue(
      Array.from({ length: 90 }, (_, i) => ({
        key: keys.user(`k${i}`),
        value: encodeKeyRecord(recordOf(`${text}${i}`)),
      })),
    );
    memory.flushOne();
    const records = new KeyRecords(keys, new StagedStore(memory), { owns: () => true, header: {} });
    for (let round = 0; round < 3; round++) for (let i = 0; i < 90; i++) records.read(`k${i}`);
    expect(memory.gets).toBeGreaterThan(200);
  });

  it('do not change when storage reuses its memory', () => {
    const memory = treeWith(recordOf('1'));
    const records = new KeyRecords(keys, new StagedStore(memory), { owns: () => true, header: {} });
    records.read('a');
    memory.get(keys.user('a'))?.fill(0);
    expect(textOf(records.read('a'))).toBe('1');
  });
});
