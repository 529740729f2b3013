import { nodeId, partitionId, regionId, replicaId } from '@skerry/base';
import { simpleConfig } from '@skerry/raft';
import { describe, expect, it } from 'vitest';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { StagedStore } from '../../store/staged-store.ts';
import type { Command } from '../command.ts';
import { StateMachine } from '../state-machine.ts';
import { encodeRegionEntry } from './region-entry.ts';

const [log2, log3] = [replicaId(22), replicaId(33)];

const regionSet = (name: string, evicted = false): Command => ({
  kind: 'regionSet',
  region: regionId(name),
  urls: [],
  nodes: null,
  evicted,
  changedAt: null,
});
const reportsLog = (name: string, origin: number): Command => ({
  kind: 'retain',
  reports: [{ region: regionId(name), report: { origin: replicaId(origin), head: 0, positions: new Map() } }],
  cuts: [],
});
const stable: Command = { kind: 'stable', logs: [log2, log3], positions: new Map([[log2, 1]]) };

function open(store: StagedStore): StateMachine {
  const initial = { config: simpleConfig([nodeId('n1')]), applied: 1, term: 1 };
  return new StateMachine(store, { region: regionId('r1'), partition: partitionId(0), generation: 0, initial });
}

/** The state of r1, which has one entry of r2's log, after these further commands. */
function after(...more: Command[]): StateMachine {
  const state = open(new StagedStore(new MemoryStorage()));
  const entries = [encodeRegionEntry({ effects: [], settled: [] })];
  const commands: Command[] = [
    { kind: 'enableCausalMerge' },
    { kind: 'finalize', version: { release: 5, isOrdered: false } },
    regionSet('r2'),
    regionSet('r3'),
    reportsLog('r2', log2),
    reportsLog('r3', log3),
    { kind: 'remote', region: regionId('r2'), origin: log2, first: 1, entries },
    ...more,
  ];
  state.apply(2, 1, { wallMs: 1_000, clampMs: 1_500, clusterMs: 0, replica: replicaId(1), valueBytesMax: 1, commands });
  return state;
}

describe('stable positions (the log positions that every region has applied)', () => {
  it('allow the region logs to be trimmed and tombstones to be collected', () => {
    expect(after().header.origins.get(log2)?.first).toBe(1);
    const state = after(stable);
    expect([state.regions.stablePositions().get(log2), state.header.origins.get(log2)?.first]).toEqual([1, 2]);
  });

  const changes = [
    ['a region was added', [regionSet('r4')]],
    ['a region was rebuilt', [reportsLog('r3', 34)]],
  ] as const;

  it.each(changes)('are ignored if %s since they were computed', (_, commands) => {
    const state = after(...commands, stable);
    expect([state.regions.stablePositions().get(log2), state.header.origins.get(log2)?.first]).toEqual([0, 1]);
  });

  it.each([...changes, ['a region was readmitted', [regionSet('r3', true), regionSet('r3')]] as const])(
    'are withdrawn once %s',
    (_, commands) => {
      expect(
        after(stable, ...commands)
          .regions.stablePositions()
          .get(log2),
      ).toBe(0);
    },
  );

  it('survive a restart, together with the separately stored list of regions', () => {
    const state = after(stable);
    state.save();
    const { header } = open(state.store);
    const { stable: positions, regions, replicaRegions } = state.header;
    expect(header).toMatchObject({ stable: positions, regions, replicaRegions });
    expect(header.regions.get(regionId('r3'))?.report?.origin).toBe(log3);
  });
});
