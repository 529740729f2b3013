import { readFileSync } from 'node:fs';
import { fromHex, partitionId, toHex, type RegionId } from '@skerry/base';
import { expect, it } from 'vitest';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { StagedStore } from '../../store/staged-store.ts';
import { decodeBatch } from '../batch.ts';
import { StateMachine, type StateOptions } from '../state-machine.ts';

/**
 * The Raft entries that a node of 0.1 applied in a region that both evicted others and was evicted, and the resulting
 * records.
 */
const recorded = JSON.parse(readFileSync(new URL('testdata/re-seeding.json', import.meta.url), 'utf8')) as {
  region: RegionId;
  initial: StateOptions['initial'];
  entries: [term: number, data: string][];
  records: string[];
};

it('replaying the log of a region that version 0.1 re-seeded produces the same records as 0.1 did', () => {
  const { region, initial, entries, records } = recorded;
  const store = new StagedStore(new MemoryStorage());
  const state = new StateMachine(store, { region, partition: partitionId(0), generation: 0, initial });
  const kinds = new Set<string>();
  for (const [term, data] of entries) {
    if (data === '') {
      // An entry without commands, such as a new leader writes.
      state.skip(state.applied + 1, term, null);
      continue;
    }
    const batch = decodeBatch(fromHex(data)!);
    for (const { kind } of batch.commands) kinds.add(kind);
    state.apply(state.applied + 1, term, batch);
  }
  expect([...kinds]).toEqual(
    expect.arrayContaining(['reseed', 'offer', 'seeding', 'replaceValues', 'adopt', 'reseeded']),
  );
  state.save();
  const { from, to } = state.keys;
  const stored = Array.from(store.scan({ from, to }), ({ key, value }) => `${key.slice(from.length)} ${toHex(value)}`);
  // Header, values, ledger, legacy tombstones, tombstones and region logs.
  expect(stored.filter((line) => /^[hkodvg]/.test(line))).toEqual(records);
});
