import { partitionId, regionId, replicaId } from '@skerry/base';
import { expect, test } from 'vitest';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { stateKeys } from '../../store/keys.ts';
import { StagedStore } from '../../store/staged-store.ts';
import { encodeEntryList } from './region-entry.ts';
import { RegionLog } from './region-log.ts';

const origin = replicaId(1);

test.each([
  ['by a limited step', { until: 101, limit: 30 }, 70],
  ['up to an entry', { until: 91, limit: 1_000 }, 10],
  ['completely, apart from the newest entry', { until: 101, limit: 1_000 }, 1],
])('a region log that is trimmed %s drops the trimmed entries from memory', (_, { until, limit }, keptCount) => {
  const log = new RegionLog(stateKeys(partitionId(0), 0), new StagedStore(new MemoryStorage()));
  const state = { region: regionId('north'), applied: 0, first: 1, bytes: 0, offered: 0, ended: false, endedAt: null };
  for (; state.applied < 100; state.applied++)
    log.append(origin, state, { count: 1, record: encodeEntryList([Uint8Array.of(state.applied + 1)]) });
  log.trim(origin, state, until, limit);
  // Storage no longer has the trimmed entries, so a read that finds one was served from memory.
  const sequences = Array.from({ length: 100 }, (_, index) => index + 1);
  const readable = sequences.filter((sequence) => log.read(origin, sequence, 1)[0]?.[0] === sequence);
  expect(readable).toEqual(sequences.slice(-keptCount));
});
