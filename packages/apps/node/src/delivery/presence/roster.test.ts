import { utf8Encode, utf8Length } from '@skerry/base';
import { readDepartures, reportBytesMax, type Departures, type InstanceReport } from '@skerry/delivery-records';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { crashLoop, Roster, vanishedKeepMs } from './roster.ts';

function reportOf(name: string, process: string): InstanceReport {
  const usual = { region: 'north', reads: [], version: 'v', rollout: null, reason: null, hasCheck: true };
  return { ...usual, name, process, state: 'healthy' };
}

/** The instances of one prefix, as the region `north` sees them. */
class Fleet {
  readonly roster = new Roster('north');
  #nowMs = 1_000_000;
  #count = 0;

  start(name: string, fields: Partial<InstanceReport> = {}): string {
    const process = `p${++this.#count}`;
    this.roster.takeReport({ ...reportOf(name, process), ...fields }, this.#nowMs);
    return process;
  }

  stop(process: string): void {
    this.roster.takeNotice(process, true);
    this.end(process);
  }

  /** The report disappears: when the instance revokes it, or up to 15 s after the instance was killed. */
  end(process: string): void {
    this.roster.takeDeletion(process, this.#nowMs);
  }

  wait(seconds: number): this {
    this.#nowMs += seconds * 1_000;
    this.roster.advance(this.#nowMs);
    return this;
  }

  get departures(): Departures {
    return readDepartures(utf8Encode(this.wait(2).roster.record ?? '{}')) ?? {};
  }

  get vanished(): string[] {
    return this.departures.vanished?.latest.map(({ name }) => name) ?? [];
  }
}

test('an instance that started together with the vanished one does not replace it', () => {
  const fleet = new Fleet();
  const first = fleet.start('a');
  fleet.wait(1).start('b');
  fleet.wait(15).end(first);
  expect(fleet.vanished).toEqual(['a']);
});

test('a deployment that starts new instances and then kills the old ones leaves no record, unless one has no successor', () => {
  const fleet = new Fleet();
  const old = ['a', 'b', 'c'].map((name) => fleet.start(name));
  fleet.wait(3_600);
  for (const name of ['d', 'e']) fleet.start(name);
  fleet.wait(120);
  for (const process of old.slice(0, 2)) fleet.end(process);
  expect(fleet.departures).toEqual({});
  fleet.end(old[2] ?? '');
  expect(fleet.vanished).toEqual(['c']);
});

test('the successor of an instance that stopped cleanly does not hide a later crash', () => {
  const fleet = new Fleet();
  const [a, b] = [fleet.start('a'), fleet.start('b')];
  fleet.wait(3_600).start('c');
  fleet.wait(30).stop(a);
  fleet.wait(30).end(b);
  expect(fleet.vanished).toEqual(['b']);
});

test('an instance that ran briefly and stopped cleanly replaces one that died before it, but none that dies later', () => {
  const fleet = new Fleet();
  const [a, b] = [fleet.start('a'), fleet.start('b')];
  const [first, second] = [fleet.wait(3_600).start('job-1'), fleet.start('job-2')];
  fleet.wait(3).stop(first);
  fleet.stop(second);
  fleet.wait(10).end(a);
  expect(fleet.vanished).toEqual([]);
  fleet.wait(60).end(b);
  expect(fleet.vanished).toEqual(['b']);
});

test('times that lie far in the future, from a wrong clock or a forged record, are not kept until then', () => {
  const fleet = new Fleet();
  const timeMs = 10 * vanishedKeepMs;
  const list = { count: 1, oldestMs: timeMs, latest: [{ name: 'a', timeMs }] };
  fleet.stop(fleet.start('b', { sinceMs: timeMs }));
  fleet.roster.adopt(utf8Encode(JSON.stringify({ vanished: list, crashLooping: list })));
  expect([fleet.departures, fleet.roster.isEmpty]).toEqual([{}, true]);
});

test('an instance that only registers again replaces itself, but no other instance', () => {
  const fleet = new Fleet();
  const [a, b, c] = [fleet.start('a'), fleet.start('b'), fleet.start('c')];
  fleet.wait(60).end(a);
  fleet.end(b);
  fleet.stop(c);
  expect(fleet.vanished).toEqual(['a', 'b']);
  for (const name of ['b', 'c']) fleet.start(name, { sinceMs: 1_000_000 });
  expect(fleet.vanished).toEqual(['a']);
});

test('a stop notice that this node applies late takes the instance off the record', () => {
  const fleet = new Fleet();
  const process = fleet.start('a');
  fleet.wait(60).end(process);
  expect(fleet.vanished).toEqual(['a']);
  fleet.roster.takeNotice(process, true);
  expect(fleet.departures).toEqual({});
});

test('a new instance in another region replaces a vanished one here only if its own region has none', () => {
  const fleet = new Fleet();
  const process = fleet.start('a');
  fleet.wait(60).end(process);
  fleet.wait(2).roster.takeOtherRecord('south', utf8Encode(fleet.roster.record ?? ''));
  fleet.start('x', { region: 'south' });
  expect(fleet.vanished).toEqual(['a']);
  fleet.roster.takeOtherRecord('south', null);
  fleet.start('y', { region: 'south' });
  expect(fleet.vanished).toEqual([]);
});

test('an instance that is restarted after each of three exits is crash-looping, but workers that share a name and end together are not', () => {
  const fleet = new Fleet();
  const workers = [0, 1, 2, 3].map(() => fleet.wait(0.1).start('host'));
  let process = fleet.start('a');
  for (let exits = 0; exits < crashLoop.exitsMin; exits++) {
    expect(fleet.departures.crashLooping).toBeUndefined();
    fleet.wait(60).end(process);
    process = fleet.wait(1).start('a');
  }
  for (const worker of workers) fleet.end(worker);
  expect(fleet.departures.crashLooping).toMatchObject({ count: 1, latest: [{ name: 'a' }] });
  expect(fleet.wait(crashLoop.gapMsMax / 1_000).departures.crashLooping).toBeUndefined();
});

test('after a restart, only the instances that are later than the stored record replace vanished ones', () => {
  const roster = new Roster('north');
  const latest = ['a', 'b', 'c'].map((name) => ({ name, timeMs: 50 }));
  roster.adopt(utf8Encode(JSON.stringify({ vanished: { count: 3, oldestMs: 50, latest } })));
  roster.takeReport(reportOf('old', 'p1'), 10, true);
  roster.takeReport({ ...reportOf('b', 'p2'), sinceMs: 10 }, 200, true);
  roster.takeReport(reportOf('new', 'p3'), 200, true);
  roster.reconcile(100);
  expect(JSON.parse(roster.record ?? '')).toMatchObject({ vanished: { count: 1, latest: [{ name: 'c' }] } });
});

test('the record of 10,000 vanished instances is small, counts each replacement after a restart, and expires', () => {
  const fleet = new Fleet();
  const processes = Array.from({ length: 10_000 }, (_, at) => fleet.start(String(at).padEnd(255, '"')));
  fleet.wait(3_600);
  for (const process of processes) fleet.end(process);
  while (!fleet.roster.isSettled) fleet.wait(1);
  const record = fleet.roster.record ?? '';
  expect(utf8Length(record)).toBeLessThanOrEqual(reportBytesMax);
  fleet.roster.adopt(utf8Encode(record));
  for (let at = 0; at < 100; at++) fleet.start(`new-${at}`);
  expect(fleet.departures.vanished?.count).toBe(9_900);
  expect(fleet.wait(vanishedKeepMs / 1_000).roster.record).toBeNull();
});

test('whatever record a roster adopts, it produces a valid one of limited size', () => {
  const number = fc.oneof(fc.nat(20), fc.integer(), fc.double());
  const entry = fc.record({
    name: fc.constantFrom('', 'web', '\0', '\ud800').map((text) => text.repeat(200)),
    timeMs: number,
  });
  const list = fc.record({ count: number, oldestMs: number, latest: fc.array(entry) });
  const shaped = fc.record({ vanished: list, crashLooping: list }, { requiredKeys: [] });
  fc.assert(
    fc.property(fc.oneof(shaped, fc.jsonValue()), (value) => {
      const roster = new Roster('north');
      roster.adopt(utf8Encode(JSON.stringify(value)));
      const bytes = utf8Encode(roster.record ?? '{}');
      expect(readDepartures(bytes)).not.toBeNull();
      expect(bytes.length).toBeLessThanOrEqual(reportBytesMax);
    }),
    { numRuns: 50 },
  );
});
