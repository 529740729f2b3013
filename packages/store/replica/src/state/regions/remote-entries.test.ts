import { ByteWriter, clientId, nodeId, partitionId, regionId, replicaId, utf8Encode } from '@skerry/base';
import { CausalContext, encodeValue, operationDelta, stampZero, visiblePart, type Operation } from '@skerry/crdt';
import { simpleConfig } from '@skerry/raft';
import { describe, expect, it } from 'vitest';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { StagedStore } from '../../store/staged-store.ts';
import type { Batch } from '../batch.ts';
import type { Command, CommandId } from '../command.ts';
import { decodeRegionEntry, encodeRegionEntry } from './region-entry.ts';
import { StateMachine, type AppliedBatch } from '../state-machine.ts';
import { UnseenRemovals } from '../values/unseen-removals.ts';

const remote = regionId('r2');
const origin = replicaId(77);

/** Entry `n` of the other region's log: adds 1 to a counter, under a dot of its own. */
function entry(n: number): Uint8Array {
  const op: Operation = {
    dot: { replica: origin, sequence: n },
    stamp: { wallMs: 1_000 + n, counter: 0, replica: origin },
    body: { type: 'counter', action: 'add', amount: 1n, generation: n, endedBelow: 0 },
  };
  return encodeRegionEntry({ effects: [{ key: `k${n}`, op }], settled: [] });
}

class Machine {
  readonly state: StateMachine;
  #index = 1;

  constructor(rule: 'causal' | 'legacy' = 'causal') {
    const initial = { config: simpleConfig([nodeId('n1')]), applied: 1, term: 1 };
    this.state = new StateMachine(new StagedStore(new MemoryStorage()), {
      region: regionId('r1'),
      partition: partitionId(0),
      generation: 0,
      initial,
    });
    if (rule === 'causal') this.apply({ kind: 'enableCausalMerge' });
    this.apply({ kind: 'regionSet', region: remote, urls: [], nodes: null, evicted: false, changedAt: null });
  }

  apply(...commands: Command[]): AppliedBatch {
    const batch: Batch = {
      wallMs: 1_000,
      clampMs: 1_500,
      clusterMs: 0,
      replica: replicaId(1),
      valueBytesMax: 1_000_000,
      commands,
    };
    return this.state.apply(++this.#index, 1, batch);
  }

  remote(first: number, ...entries: number[]): AppliedBatch {
    return this.apply({ kind: 'remote', region: remote, origin, first, entries: entries.map(entry) });
  }

  get applied(): number {
    return this.state.regions.applied(origin);
  }
}

describe('applying region-log entries (I7, I10)', () => {
  it('continues in order from the stored position', () => {
    const machine = new Machine();
    expect(machine.remote(1, 1, 2).changes.map(({ key }) => key)).toEqual(['k1', 'k2']);
    expect(machine.remote(3, 3).changes.map(({ key }) => key)).toEqual(['k3']);
    expect(machine.applied).toBe(3);
  });

  it('ignores entries that come after a gap', () => {
    const machine = new Machine();
    machine.remote(1, 1);
    expect(machine.remote(3, 3, 4).changes).toEqual([]);
    expect(machine.applied).toBe(1);
    expect(machine.state.read('k3')).toBeNull();
  });

  it('applies each entry once if two batches overlap, as those of two leaders may', () => {
    const machine = new Machine();
    machine.remote(1, 1, 2, 3);
    expect(machine.remote(2, 2, 3, 4).changes.map(({ key }) => key)).toEqual(['k4']);
    expect(machine.remote(1, 1, 2).changes).toEqual([]);
    expect(machine.applied).toBe(4);
    expect(machine.state.values.log.read(origin, 1, 10_000)).toEqual([1, 2, 3, 4].map(entry));
  });

  it('ignores entries from an unknown region, and entries that claim to be from the local log', () => {
    const machine = new Machine();
    const foreign = machine.apply({
      kind: 'remote',
      region: regionId('r9'),
      origin: replicaId(99),
      first: 1,
      entries: [entry(1)],
    });
    expect(foreign.changes).toEqual([]);
    const own = machine.apply({
      kind: 'remote',
      region: remote,
      origin: machine.state.header.origin,
      first: 1,
      entries: [entry(1)],
    });
    expect(own.changes).toEqual([]);
    expect(machine.state.read('k1')).toBeNull();
  });

  it('replicates only the dot (write ID) of a pending write that lost to a delete, because other regions may have collected the tombstone', () => {
    const machine = new Machine();
    const id = (sequence: number): CommandId => ({ client: clientId('0'.repeat(32)), sequence, answeredBelow: 0 });
    machine.apply(
      { kind: 'set', id: id(1), key: 'k', value: utf8Encode('1'), lease: null },
      { kind: 'delete', id: id(2), key: 'k' },
    );
    const dot = { replica: replicaId(5), sequence: 1 };
    const op: Operation = {
      dot,
      stamp: { wallMs: 10, counter: 0, replica: replicaId(5) },
      body: { type: 'register', value: utf8Encode('older'), replaces: null },
    };
    machine.apply({
      kind: 'promote',
      id: { ...id(1), client: clientId('1'.repeat(32)) },
      write: { key: 'k', op, base: null },
    });
    const { origin: own } = machine.state.header;
    const log = machine.state.values.log.read(own, 1, 10_000).map(decodeRegionEntry);
    expect(log.map(({ effects, settled }) => [effects.length, settled])).toEqual([
      [1, []],
      [1, []],
      [0, [dot]],
    ]);
    expect(machine.state.receipts.find(dot)).toMatchObject({ state: 'superseded' });
  });

  it('records every dot that took effect, whether local, promoted or remote', () => {
    const machine = new Machine();
    const id = { client: clientId('0'.repeat(32)), sequence: 1, answeredBelow: 0 };
    const promoted = { replica: replicaId(5), sequence: 1 };
    const op: Operation = {
      dot: promoted,
      stamp: { wallMs: 10, counter: 0, replica: replicaId(5) },
      body: { type: 'counter', action: 'add', amount: 3n, generation: 1, endedBelow: 0 },
    };
    machine.apply({ kind: 'set', id, key: 'k', value: utf8Encode('1'), lease: null });
    machine.apply({ kind: 'promote', id: { ...id, sequence: 2 }, write: { key: 'n', op, base: null } });
    machine.remote(1, 1);
    const { context, origin: own } = machine.state.header;
    for (const dot of [promoted, { replica: own, sequence: 1 }, { replica: origin, sequence: 1 }])
      expect(context.has(dot)).toBe(true);
    // I7: the same dot from another session changes nothing.
    const again = machine.apply({
      kind: 'promote',
      id: { ...id, client: clientId('2'.repeat(32)) },
      write: { key: 'n', op, base: null },
    });
    expect(again.changes).toEqual([]);
  });

  it("clamps the timestamp of a promoted write to the limit set by the leader's clock", () => {
    const machine = new Machine();
    const id = { client: clientId('0'.repeat(32)), sequence: 1, answeredBelow: 0 };
    const op: Operation = {
      dot: { replica: replicaId(5), sequence: 1 },
      stamp: { wallMs: 9_000_000, counter: 0, replica: replicaId(5) },
      body: { type: 'register', value: utf8Encode('future'), replaces: null },
    };
    const { changes } = machine.apply({ kind: 'promote', id, write: { key: 'k', op, base: null } });
    expect(changes.map(({ stamp }) => stamp.wallMs)).toEqual([1_500]);
  });

  it('ignores an entry from an evicted region that another region has already relayed', () => {
    const machine = new Machine('legacy');
    const third = regionId('r3');
    machine.apply({ kind: 'regionSet', region: third, urls: [], nodes: null, evicted: false, changedAt: null });
    const op: Operation = {
      dot: { replica: origin, sequence: 1 },
      stamp: { wallMs: 900, counter: 0, replica: origin },
      body: { type: 'register', value: utf8Encode('late'), replaces: null },
    };
    const bytes = encodeRegionEntry({ effects: [{ key: 'k', op }], settled: [] });
    machine.apply({ kind: 'remote', region: third, origin: replicaId(78), first: 1, entries: [bytes] });
    machine.apply({
      kind: 'delete',
      id: { client: clientId('0'.repeat(32)), sequence: 1, answeredBelow: 0 },
      key: 'k',
    });
    machine.apply({ kind: 'regionSet', region: remote, urls: [], nodes: null, evicted: true, changedAt: null });
    const before = machine.state.regions.applied(machine.state.header.origin);
    const { changes, conflicts } = machine.apply({
      kind: 'offer',
      region: remote,
      origin,
      first: 1,
      entries: [bytes],
    });
    expect([changes, conflicts]).toEqual([[], []]);
    expect(machine.state.regions.applied(machine.state.header.origin)).toBe(before);
    expect(machine.state.regions.taken(origin)).toBe(1);
    const fresh = encodeRegionEntry({
      effects: [{ key: 'j', op: { ...op, dot: { replica: origin, sequence: 2 } } }],
      settled: [],
    });
    expect(
      machine
        .apply({ kind: 'offer', region: remote, origin, first: 2, entries: [fresh] })
        .changes.map(({ key }) => key),
    ).toEqual(['j']);
  });

  it("writes nothing while the region's state is being replaced by another region's: consistent calls are not applied, and quorum-less ones stay pending", () => {
    const machine = new Machine('legacy');
    const id = { client: clientId('0'.repeat(32)), sequence: 1, answeredBelow: 0 };
    const { header } = machine.state;
    machine.apply({
      kind: 'reseed',
      from: remote,
      ended: header.origin,
      outSince: { wallMs: 1, counter: 0, replica: origin },
      yields: false,
    });
    const { results } = machine.apply({ kind: 'set', id, key: 'k', value: utf8Encode('1'), lease: null });
    expect(results).toMatchObject([{ result: { kind: 'notApplied' } }]);
    const op: Operation = {
      dot: { replica: replicaId(5), sequence: 1 },
      stamp: { wallMs: 10, counter: 0, replica: replicaId(5) },
      body: { type: 'counter', action: 'add', amount: 3n, generation: 1, endedBelow: 0 },
    };
    expect(
      machine.apply({ kind: 'promote', id: { ...id, sequence: 2 }, write: { key: 'n', op, base: null } }).settled,
    ).toEqual([]);
    expect([machine.state.read('k'), machine.state.read('n'), header.context.has(op.dot)]).toEqual([null, null, false]);
    machine.apply({
      kind: 'adopt',
      origins: [],
      context: CausalContext.empty(),
      takenAway: UnseenRemovals.empty(),
      collected: stampZero,
      legacyFloor: stampZero,
      replaces: true,
      out: [],
    });
    expect(
      machine.apply({ kind: 'promote', id: { ...id, sequence: 2 }, write: { key: 'n', op, base: null } }).changes,
    ).toHaveLength(1);
  });

  it('counts timestamps that exceed the allowed clock skew, and still applies their entries', () => {
    const machine = new Machine();
    const op: Operation = {
      dot: { replica: origin, sequence: 1 },
      stamp: { wallMs: 1_000_000, counter: 0, replica: origin },
      body: { type: 'register', value: utf8Encode('future'), replaces: null },
    };
    const bytes = encodeRegionEntry({ effects: [{ key: 'k', op }], settled: [] });
    expect(machine.apply({ kind: 'remote', region: remote, origin, first: 1, entries: [bytes] }).stampsAhead).toBe(1);
    expect(machine.state.read('k')).not.toBeNull();
    expect(machine.remote(2, 2).stampsAhead).toBe(0);
  });
});

describe('the region log of a region that has just learned of a second region', () => {
  it('begins with the first write after that moment, even within one batch', () => {
    const initial = { config: simpleConfig([nodeId('n1')]), applied: 1, term: 1 };
    const state = new StateMachine(new StagedStore(new MemoryStorage()), {
      region: regionId('r1'),
      partition: partitionId(0),
      generation: 0,
      initial,
    });
    const write = (sequence: number): Command => ({
      kind: 'set',
      id: { client: clientId('0'.repeat(32)), sequence, answeredBelow: 0 },
      key: `k${sequence}`,
      value: utf8Encode('v'),
      lease: null,
    });
    const apply = (index: number, ...commands: Command[]): AppliedBatch =>
      state.apply(index, 1, {
        wallMs: 1_000,
        clampMs: 1_500,
        clusterMs: 0,
        replica: replicaId(1),
        valueBytesMax: 1_000_000,
        commands,
      });
    apply(
      2,
      write(1),
      write(2),
      { kind: 'regionSet', region: remote, urls: [], nodes: null, evicted: false, changedAt: null },
      write(3),
      write(4),
    );
    apply(3, write(5));
    const own = state.header.origins.get(state.header.origin);
    expect(own).toMatchObject({ applied: 5, first: 3 });
    const keys = state.values.log
      .read(state.header.origin, 3, 10_000)
      .map((bytes) => decodeRegionEntry(bytes).effects[0]?.key);
    expect(keys).toEqual(['k3', 'k4', 'k5']);
  });
});

describe('entries from an evicted region whose log was truncated at its size limit', () => {
  it('are accepted despite the gap before them, so that the region does not resend them forever', () => {
    const machine = new Machine('legacy');
    machine.apply({ kind: 'regionSet', region: remote, urls: [], nodes: null, evicted: true, changedAt: null });
    machine.apply({ kind: 'offer', region: remote, origin, first: 5, entries: [5, 6].map(entry) });
    machine.apply({ kind: 'offer', region: remote, origin, first: 6, entries: [6, 7].map(entry) });
    expect(machine.state.regions.taken(origin)).toBe(7);
    expect(['k5', 'k6', 'k7'].map((key) => machine.state.read(key) !== null)).toEqual([true, true, true]);
  });
});

describe('an entry from an evicted region whose clock was ahead', () => {
  it('keeps its original timestamp, which other regions may already have (I9, simulator, seed 85500339 with evictions)', () => {
    const machine = new Machine('legacy');
    machine.apply({ kind: 'regionSet', region: remote, urls: [], nodes: null, evicted: true, changedAt: null });
    const stamp = { wallMs: 9_000, counter: 0, replica: origin };
    const body: Operation['body'] = { type: 'multiRegister', value: utf8Encode('v'), replaces: [], evicts: [] };
    const op: Operation = { dot: { replica: origin, sequence: 1 }, stamp, body };
    const entries = [encodeRegionEntry({ effects: [{ key: 'm', op }], settled: [] })];
    machine.apply({ kind: 'offer', region: remote, origin, first: 1, entries });
    expect(machine.state.read('m')?.value.parts).toMatchObject([{ type: 'multiRegister', writtenAt: stamp }]);
  });
});

describe("the old log of a region that was re-seeded (given another region's state)", () => {
  /**
   * Entry 1 is applied, and entries 2 and 3 are still in flight. All tombstones older than 2 s have then been
   * collected.
   */
  function readmitted(): Machine {
    const machine = new Machine('legacy');
    machine.remote(1, 1);
    machine.apply(report(origin));
    machine.apply({ kind: 'regionSet', region: remote, urls: [], nodes: null, evicted: true, changedAt: null });
    machine.state.header.collected = { wallMs: 2_000, counter: 0, replica: replicaId(1) };
    const outSince = machine.state.header.regions.get(remote)?.outSince ?? stampZero;
    machine.apply({ kind: 'reseeded', region: remote, outSince, origin: replicaId(99) });
    return machine;
  }
  const report = (of: number): Command => ({
    kind: 'retain',
    reports: [{ region: remote, report: { origin: replicaId(of), head: 9, positions: new Map([[origin, 9]]) } }],
    cuts: [],
  });

  it('restores no deleted key, before or after the first report of the new log (I11, simulator, seed 1713014289)', () => {
    for (const reports of [[], [report(78)], [report(origin)]]) {
      const machine = readmitted();
      machine.apply(...reports);
      machine.remote(2, 2, 3);
      expect(machine.applied).toBe(3);
      expect(['k2', 'k3'].map((key) => machine.state.read(key))).toEqual([null, null]);
      expect(machine.state.header.conflicts.next).toBe(2);
    }
  });

  it('restores no deleted key after an earlier delete in the same log (I11, simulator, seed 85401054 with evictions)', () => {
    const machine = readmitted();
    const at = (n: number, body: Operation['body']): Uint8Array => {
      const op: Operation = {
        dot: { replica: origin, sequence: n },
        stamp: { wallMs: 1_000 + n, counter: 0, replica: origin },
        body,
      };
      return encodeRegionEntry({ effects: [{ key: 'k', op }], settled: [] });
    };
    const written = { type: 'register', value: utf8Encode('old'), replaces: null } as const;
    const entries = [at(2, { type: 'delete', parts: [{ type: 'register', replaces: null }] }), at(3, written)];
    machine.apply({ kind: 'remote', region: remote, origin, first: 2, entries });
    expect(machine.applied).toBe(3);
    expect(machine.state.read('k')?.value.parts).toMatchObject([{ type: 'register', value: null }]);
    expect(machine.state.header.conflicts.next).toBe(1);
  });

  it('has its delayed position reports ignored', () => {
    const machine = readmitted();
    machine.apply(report(origin));
    expect(machine.state.header.regions.get(remote)?.report?.positions.size).toBe(0);
    machine.apply(report(78), report(origin));
    expect(machine.state.header.regions.get(remote)?.report?.origin).toBe(78);
  });
});

describe("entries that arrive while the region's state is being replaced by another region's", () => {
  it('are not applied until the replacement ends, because the old causal context would cause false removals (I12, seed 1794783163)', () => {
    const machine = new Machine('legacy');
    const { header } = machine.state;
    machine.remote(1, 1);
    header.reseeding = { stage: 'waits', from: remote, ended: replicaId(9), outSince: stampZero, until: 0 };
    machine.remote(2, 2);
    expect(machine.applied).toBe(1);
    header.reseeding = null;
    machine.remote(2, 2);
    expect(machine.applied).toBe(2);
  });
});

describe('an entry that was accepted from an evicted region', () => {
  const out: Command = {
    kind: 'regionSet',
    region: remote,
    urls: [],
    nodes: null,
    evicted: true,
    changedAt: null,
  };

  it('during a re-seeding is not applied again if the adopted state has already seen it (I11, seed 1016)', () => {
    const machine = new Machine('legacy');
    machine.apply(out);
    const { header } = machine.state;
    const outSince = { wallMs: 900, counter: 0, replica: replicaId(5) };
    const reseed = { kind: 'reseed', from: remote, ended: header.origin, outSince } as const;
    machine.apply({ ...reseed, yields: false }, { ...reseed, yields: true });
    machine.apply({ kind: 'offer', region: remote, origin, first: 1, entries: [1, 2, 3].map(entry) });
    const shown = (): string[] =>
      ['k1', 'k2', 'k3'].filter((key) => {
        const record = machine.state.read(key);
        return record !== null && visiblePart(record.value) !== null;
      });
    expect(shown()).toEqual(['k1', 'k2', 'k3']);
    // The source region has seen and deleted the first write, and collected its tombstone. It has seen the delete of
    // the second write, but not that write.
    const context = CausalContext.of([{ replica: origin, sequence: 1 }]);
    const takenAway = UnseenRemovals.empty();
    const observed = [{ replica: origin, sequence: 2 }];
    takenAway.record('k2', { type: 'delete', parts: [{ type: 'set', observed }] }, context);
    const values = ['k1', 'k2', 'k3'].map((key) => ({ key, value: null }));
    machine.apply(
      { kind: 'replaceValues', positions: new Map(), context, values, legacyTombstones: [] },
      // prettier-ignore
      { kind: 'adopt', origins: [], context, takenAway, collected: outSince, legacyFloor: stampZero, replaces: true, out: [] },
    );
    expect(shown()).toEqual(['k3']);
  });

  it('during a re-seeding goes to the conflict ledger if the source of the state has collected a later delete (I11)', () => {
    const machine = new Machine('legacy');
    machine.apply(out);
    const { header } = machine.state;
    const outSince = { wallMs: 900, counter: 0, replica: replicaId(5) };
    const reseed = { kind: 'reseed', from: remote, ended: header.origin, outSince } as const;
    machine.apply({ ...reseed, yields: false }, { ...reseed, yields: true });
    const written = (wallMs: number, sequence: number, value: string | null): Operation => ({
      dot: { replica: origin, sequence },
      stamp: { wallMs, counter: 0, replica: origin },
      body: { type: 'register', value: value === null ? null : utf8Encode(value), replaces: null },
    });
    const names = ['older', 'later', 'unknown'];
    const effects = names.map((key, index) => ({
      key,
      op: written([900, 1_100, 940][index] as number, index + 1, 'x'),
    }));
    const entries = effects.map((effect) => encodeRegionEntry({ effects: [effect], settled: [] }));
    machine.apply({ kind: 'offer', region: remote, origin, first: 1, entries });
    const tombstone = new ByteWriter(64);
    encodeValue(tombstone, operationDelta(written(1_000, 9, null)));
    const value = tombstone.finish();
    const legacyTombstones = ['older', 'later'].map((key) => ({ key, value }));
    const values = names.map((key) => ({ key, value: null }));
    const context = CausalContext.empty();
    const takenAway = UnseenRemovals.empty();
    // The source region does not know either whether registers with timestamps up to 950 were deleted later.
    const legacyFloor = { ...outSince, wallMs: 950 };
    machine.apply(
      { kind: 'replaceValues', positions: new Map(), context, values, legacyTombstones },
      { kind: 'adopt', origins: [], context, takenAway, collected: outSince, legacyFloor, replaces: true, out: [] },
    );
    expect(names.map((key) => machine.state.read(key) !== null)).toEqual([false, true, false]);
    expect(header.context.has({ replica: origin, sequence: 1 })).toBe(true);
    // Each write entered the conflict ledger when the state was replaced, and the two without effect entered it a
    // second time.
    expect(header.conflicts.next).toBe(5);
  });

  it("stays accepted after merging a state that has less of that region's log, because other regions were told of the acceptance (I9, seed 1087)", () => {
    const machine = new Machine('legacy');
    machine.remote(1, 1);
    machine.apply(out);
    machine.apply({ kind: 'offer', region: remote, origin, first: 2, entries: [2, 3, 4].map(entry) });
    const origins = [{ origin, region: remote, applied: 3, offered: 0 }];
    const context = CausalContext.empty();
    const takenAway = UnseenRemovals.empty();
    machine.apply({
      kind: 'adopt',
      origins,
      context,
      takenAway,
      collected: stampZero,
      legacyFloor: stampZero,
      replaces: false,
      out: [],
    });
    expect([machine.applied, machine.state.regions.taken(origin)]).toEqual([3, 4]);
  });
});
