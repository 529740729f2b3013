import { readFileSync } from 'node:fs';
import { fromHex, partitionId, toHex, type RegionId } from '@skerry/base';
import { expect, it } from 'vitest';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { StagedStore } from '../../store/staged-store.ts';
import { decodeBatch } from '../batch.ts';
import { StateMachine, type StateOptions } from '../state-machine.ts';

interface RecordedLog {
  region: RegionId;
  initial: StateOptions['initial'];
  entries: [term: number, data: string][];
  /** The header, values, ledger, legacy tombstones, tombstones and region logs after the last entry. */
  records: string[];
}

/** Replays the recorded Raft entries of one replica, and compares the resulting records. */
function expectReplay(file: string, expectedKinds: readonly string[]): void {
  const text = readFileSync(new URL(`testdata/${file}`, import.meta.url), 'utf8');
  const { region, initial, entries, records } = JSON.parse(text) as RecordedLog;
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
  expect([...kinds]).toEqual(expect.arrayContaining([...expectedKinds]));
  state.save();
  const { from, to } = state.keys;
  const stored = Array.from(store.scan({ from, to }), ({ key, value }) => `${key.slice(from.length)} ${toHex(value)}`);
  expect(stored.filter((line) => /^[hkodvg]/.test(line))).toEqual(records);
}

// The region both evicted others and was evicted.
it('replaying the log of a region that version 0.1 re-seeded produces the same records as 0.1 did', () => {
  expectReplay('re-seeding.json', ['reseed', 'offer', 'seeding', 'replaceValues', 'adopt', 'reseeded']);
});

// The simulator recorded this log with leaders that still proposed under the legacy rule.
it('replaying replication, anti-entropy and collection under the legacy merge rule produces the recorded state', () => {
  expectReplay('anti-entropy.json', ['remote', 'mergeValues', 'adopt', 'regionSet', 'expire']);
});
