import { compareBytes, utf8Encode } from '@skerry/base';
import { sortTargets, type IntervalRead, type KeyInterval, type KeyState } from '@skerry/api';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { answerOf, textOf } from '../../testing/history.ts';
import { changes, eventsOf, pagesOf, select, withRevisions, writeAll } from '../../testing/intervals.ts';

interface Entry {
  readonly key: string;
  readonly value: string | null;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly changeCount: number;
}

type Writes = readonly (readonly [string, string | null])[];

const byBytes = (a: string, b: string): number => compareBytes(utf8Encode(a), utf8Encode(b));

function includes({ key: from, end }: KeyInterval, key: string): boolean {
  return end === undefined ? key === from : byBytes(key, from) >= 0 && (end === '' || byBytes(key, end) < 0);
}

/** Keeps a full copy of the keys for every revision. */
class Model {
  readonly states: ReadonlyMap<string, Entry>[] = [new Map(), new Map()];
  readonly events: { readonly entry: Entry; readonly previous: Entry | undefined }[] = [];

  get revision(): number {
    return this.states.length - 1;
  }

  write(writes: Writes): void {
    const state = new Map(this.states.at(-1));
    const [modRevision, before] = [this.revision + 1, this.events.length];
    for (const [key, value] of writes) {
      const previous = state.get(key);
      const createRevision = value === null ? 0 : (previous?.createRevision ?? modRevision);
      const changeCount = value === null ? 0 : (previous?.changeCount ?? 0) + 1;
      const entry = { key, value, createRevision, modRevision, changeCount };
      if (value !== null) state.set(key, entry);
      else if (!state.delete(key)) continue;
      this.events.push({ entry, previous });
    }
    if (this.events.length > before) this.states.push(state);
  }

  read(read: IntervalRead, revision: number): { entries: Entry[]; count: number; more: boolean } {
    const { sortBy = 'key', limit = Infinity, minModRevision = 0, maxCreateRevision = Infinity } = read;
    const all = [...(this.states[revision]?.values() ?? [])].filter(({ key }) => includes(read, key));
    const order = (a: Entry, b: Entry): number =>
      sortBy === 'key' || sortBy === 'value' ? byBytes(a[sortBy] ?? '', b[sortBy] ?? '') : a[sortBy] - b[sortBy];
    const matching = (read.countOnly === true ? [] : all)
      .filter((one) => one.modRevision >= minModRevision && one.createRevision <= maxCreateRevision)
      .sort((a, b) => (read.descending === true ? -1 : 1) * order(a, b) || byBytes(a.key, b.key));
    const entries = matching.slice(0, limit).map((one) => (read.keysOnly === true ? { ...one, value: null } : one));
    return { entries, count: all.length, more: matching.length > limit };
  }
}

function entryOf(state: KeyState): Entry {
  const { key, createRevision, modRevision, changeCount } = state;
  return { key, value: textOf(state), createRevision, modRevision, changeCount };
}

// UTF-16 and UTF-8 order the last two characters differently.
const key = fc.string({ unit: fc.constantFrom('a', 'b', '\uffee', '😀'), minLength: 1, maxLength: 2 });
const bound = fc.oneof(
  key,
  fc.constant(''),
  key.map((one) => `${one}\0`),
  fc.constantFrom('m/1', 'm/2', 'n'),
);
const interval: fc.Arbitrary<KeyInterval> = fc.oneof(
  fc.record({ key }),
  fc.record({ key: bound, end: bound }),
  fc.record({ key: fc.constantFrom('', 'a', 'm/'), end: fc.constantFrom('', 'm0') }),
);
const value = fc.oneof(
  { weight: 6, arbitrary: fc.constantFrom('', 'x', 'y', 'z') },
  { weight: 3, arbitrary: fc.constant(null) },
  // A revision with such values spans several chunks.
  { weight: 1, arbitrary: fc.constant('v'.repeat(9_000)) },
);
const writes: fc.Arbitrary<Writes> = fc.oneof(
  {
    weight: 9,
    arbitrary: fc.uniqueArray(fc.tuple(key, value), { minLength: 1, maxLength: 4, selector: ([one]) => one }),
  },
  // These are more keys than a read visits in one step.
  {
    weight: 1,
    arbitrary: fc
      .tuple(fc.nat(100), fc.constantFrom('x', 'y', null))
      .map(([first, one]) => Array.from({ length: 200 }, (_, i) => [`m/${first + i}`, one] as const)),
  },
);
const yes = fc.constant(true as const);
const selection = fc.record(
  {
    limit: fc.integer({ min: 1, max: 5 }),
    keysOnly: yes,
    sortBy: fc.constantFrom(...sortTargets),
    descending: yes,
    minModRevision: fc.nat(8),
    maxCreateRevision: fc.nat(40),
  },
  { requiredKeys: [] },
);
const rounds = <T extends object>(extra: fc.Arbitrary<T>) =>
  fc.array(fc.tuple(fc.array(writes, { minLength: 1, maxLength: 4 }), interval, extra), {
    minLength: 4,
    maxLength: 12,
  });

/** A region that collects tombstones quickly, and whose turns have time for only one step of a read. */
function slowRegion(): ReturnType<typeof withRevisions> {
  const region = withRevisions({
    nodeCount: 1,
    timing: { tombstoneKeepMs: 10 },
    limits: { snapshotChunkBytes: 2_000 },
  });
  region.world.piecesPerTurn = 1;
  return region;
}

it('a range returns what a naive model had at its revision, while writes continue', () => {
  const extra = fc.record({
    selection,
    back: fc.option(fc.nat(20)),
    countOnly: fc.nat(9),
    pauseMs: fc.constantFrom(0, 0, 1_200),
  });
  fc.assert(
    fc.property(rounds(extra), (drawn) => {
      const { world } = slowRegion();
      const model = new Model();
      for (const [batch, where, { selection: chosen, back, countOnly, pauseMs }] of drawn) {
        const read: IntervalRead = {
          ...where,
          ...chosen,
          ...(countOnly === 0 && { countOnly: true }),
          ...(back !== null && { revision: Math.max(1, model.revision - back) }),
        };
        world.run(pauseMs);
        const call = world.call('n1', select(read, { consistent: false, lastChange: back === null }));
        const calls = batch.map((one) => world.call('n1', writeAll(one)));
        for (const one of batch) model.write(one);
        for (const one of calls) world.settle(one);
        const { entries, summary } = answerOf(world.settle(call), 'range');
        const { count, more, revision = 0, lastChange = 0 } = summary ?? {};
        expect({ entries: entries.map(entryOf), count, more }).toEqual(model.read(read, read.revision ?? revision));
        if (back !== null) continue;
        const last = model.events.findLast(({ entry }) => includes(where, entry.key) && entry.modRevision <= revision);
        expect(lastChange).toBeGreaterThanOrEqual(last?.entry.modRevision ?? 1);
        expect(lastChange).toBeLessThanOrEqual(revision);
      }
    }),
    { numRuns: 10 },
  );
});

it('repeated ranges and their next pages return what a naive model has, whatever was read before', () => {
  const reading = fc.record({
    from: fc.constantFrom('', 'm/', 'm/1', 'm/150\0'),
    end: fc.constantFrom('', 'm0', 'm/250'),
    selection: fc.constantFrom({ limit: 40 }, { limit: 70, descending: true }, { countOnly: true }, { keysOnly: true }),
    back: fc.option(fc.nat(5), { freq: 2 }),
  });
  const many = fc
    .tuple(fc.nat(600), fc.constantFrom('x', 'y', null))
    .map(([first, one]): Writes => Array.from({ length: 300 }, (_, i) => [`m/${first + i}`, one]));
  const round = fc.tuple(fc.oneof(writes, many), fc.array(reading, { maxLength: 4 }), fc.constantFrom(0, 0, 1_200));
  fc.assert(
    fc.property(fc.array(round, { minLength: 6, maxLength: 12 }), (drawn) => {
      const { world, ask } = slowRegion();
      world.crash('n1');
      world.start('n1', { hasFrontEnd: true });
      const model = new Model();
      for (const [batch, readings, pauseMs] of drawn) {
        model.write(batch);
        ask(writeAll(batch));
        world.run(pauseMs);
        for (const { from, end, selection: chosen, back } of readings) {
          const revision = Math.max(1, model.revision - (back ?? 0));
          let read = { key: from, end, ...chosen, ...(back !== null && { revision }) } as IntervalRead;
          for (let more = true; more;) {
            const { entries, summary } = answerOf(ask(select(read)), 'range');
            more = summary?.more === true;
            expect({ entries: entries.map(entryOf), count: summary?.count, more }).toEqual(model.read(read, revision));
            const last = entries.at(-1)?.key ?? '';
            read = read.descending === true ? { ...read, end: last } : { ...read, key: `${last}\0` };
          }
        }
      }
    }),
    { numRuns: 5 },
  );
});

it('a watch delivers the events of a naive model in whole revisions, however slowly its client reads', () => {
  const extra = fc.record({
    back: fc.option(fc.integer({ min: -2, max: 30 })),
    reads: fc.boolean(),
    pauseMs: fc.constantFrom(0, 0, 1_300),
  });
  fc.assert(
    fc.property(rounds(extra), (drawn) => {
      const { world } = slowRegion();
      const model = new Model();
      const watches = drawn.map(([batch, where, { back, reads, pauseMs }]) => {
        const from = back === null ? model.revision + 1 : Math.max(1, model.revision - back);
        const call = world.call(
          'n1',
          changes({ ...where, previous: true, ...(back !== null && { fromRevision: from }) }),
        );
        world.watchersRead = reads;
        for (const one of batch) model.write(one);
        for (const one of batch.map((each) => world.call('n1', writeAll(each)))) world.settle(one);
        world.run(pauseMs);
        return { call, where, from };
      });
      world.watchersRead = true;
      for (const { call, where, from } of watches) {
        world.linkEvent('n1', (core, now) => core.watchReady(call.handle, now));
        world.linkEvent('n1', (core) => core.watchProgress(call.handle));
        world.until(() => pagesOf(call).at(-1)?.progress === true);
        expect(
          eventsOf(call).map((one) => ({ entry: entryOf(one), previous: one.previous && entryOf(one.previous) })),
        ).toEqual(model.events.filter(({ entry }) => includes(where, entry.key) && entry.modRevision >= from));
        let covered = 0;
        for (const { events, revision } of pagesOf(call)) {
          expect(events.filter(({ modRevision }) => modRevision <= covered || modRevision > revision)).toEqual([]);
          expect(revision).toBeGreaterThanOrEqual(covered);
          covered = revision;
        }
        expect(covered).toBe(model.revision);
      }
    }),
    { numRuns: 10 },
  );
});
