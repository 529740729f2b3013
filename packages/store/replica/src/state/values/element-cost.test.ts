import type { UpdateRequest } from '@skerry/crdt';
import { clientId, nodeId, partitionId, regionId, replicaId, utf8Encode } from '@skerry/base';
import { simpleConfig } from '@skerry/raft';
import { describe, expect, it } from 'vitest';
import { stateKeys } from '../../store/keys.ts';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { StagedStore } from '../../store/staged-store.ts';
import type { Command } from '../command.ts';
import { StateMachine } from '../state-machine.ts';

const keys = stateKeys(partitionId(0), 0);
const client = clientId((2 ** 40).toString(16).padStart(12, '0') + '0'.repeat(20));
const reading = {
  wallMs: 1_700_000_000_000,
  clampMs: 1_700_000_000_500,
  clusterMs: 1_000,
  replica: replicaId(1),
  valueBytesMax: 512 * 1_024,
};

/** Counts how often the state machine stores the value. */
class Counting extends StagedStore {
  encodings = 0;

  override defer(key: string, value: Uint8Array): void {
    if (key === keys.user('k')) this.encodings++;
    super.defer(key, value);
  }

  override deferLazy(key: string, make: () => Uint8Array): void {
    super.deferLazy(key, () => {
      this.encodings++;
      return make();
    });
  }
}

function made(): { store: Counting; memory: MemoryStorage; apply: (requests: readonly UpdateRequest[]) => void } {
  const memory = new MemoryStorage();
  const store = new Counting(memory);
  const initial = { config: simpleConfig([nodeId('n1')]), applied: 0, term: 1 };
  const state = new StateMachine(store, { region: regionId('r'), partition: partitionId(0), generation: 0, initial });
  let sequence = 0;
  const apply = (requests: readonly UpdateRequest[]): void => {
    const commands = requests.map((request): Command => {
      sequence++;
      return { kind: 'update', id: { client, sequence, answeredBelow: sequence }, key: 'k', request };
    });
    const { results } = state.apply(state.applied + 1, 1, { ...reading, commands });
    expect(results.every(({ result }) => result.kind === 'updated')).toBe(true);
  };
  return { store, memory, apply };
}

const requests: Readonly<Record<string, (i: number) => UpdateRequest>> = {
  set: (i) => ({ type: 'set', action: 'add', element: utf8Encode(`element ${i}`) }),
  counter: (i) => ({ type: 'counter', action: 'add', amount: i }),
  'multi-value register': (i) => ({ type: 'multiRegister', value: utf8Encode(`value ${i}`), context: null }),
  document: (i) => ({ type: 'document', action: 'change', bytes: utf8Encode(`change ${i}`), operations: 1 }),
};

describe('a value with many elements', () => {
  it.each(Object.entries(requests))('is encoded once per save, not once per change: %s', (_, requestOf) => {
    const { store, apply } = made();
    for (let entry = 0; entry < 4; entry++) apply(Array.from({ length: 200 }, (__, i) => requestOf(entry * 200 + i)));
    expect(store.encodings).toBe(0);
    store.saveDeferred();
    expect(store.encodings).toBe(1);
  });

  it('counts only the size of a change toward the save threshold', () => {
    const { store, apply } = made();
    apply(Array.from({ length: 1_000 }, (_, i) => requests['set']!(i)));
    const before = store.deferredBytes;
    apply([requests['set']!(1_000)]);
    // The set is about 20 KB at this point.
    expect(store.deferredBytes - before).toBeLessThan(1_000);
  });

  it('is visible to storage reads before it is saved', () => {
    const { store, apply } = made();
    apply([requests['set']!(1)]);
    const found = [...store.scan({ from: keys.userFrom, to: keys.userTo })];
    expect(found.map(({ key }) => key)).toEqual([keys.user('k')]);
    expect(store.get(keys.user('k'))).toEqual(found[0]?.value);
    apply([requests['set']!(2)]);
    expect(store.get(keys.user('k'))!.length).toBeGreaterThan(found[0]!.value.length);
  });
});
