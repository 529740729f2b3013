import type { NodeEvent } from '@skerry/diagnosis';
import { clusterWith, type Faults } from '@skerry/diagnosis/testing';
import { expect, test } from 'vitest';
import { type Incidents, noIncidents, track } from './tracker.ts';

const shape = { a: 3, b: 1, c: 1 };
const startMs = 100_000;

/** The incidents after each poll. Polls are one second apart. */
function watch(...polls: readonly Faults[]): Incidents[] {
  let incidents = noIncidents;
  return polls.map((faults, i) => (incidents = track(incidents, clusterWith(shape, faults), startMs + i * 1_000)));
}

const times = (count: number, faults: Faults): Faults[] => Array.from({ length: count }, () => faults);
const titlesOf = (states: readonly Incidents[]): string[] => [
  ...new Set(states.flatMap(({ open }) => open.map(({ title }) => title))),
];

test('a region that dies and returns is one incident, although other regions detect both changes late', () => {
  const states = watch(
    ...times(3, {}),
    ...times(4, { hidden: ['b-1'] }),
    ...times(3, { dead: ['b-1'] }),
    ...times(3, { cutLinks: ['a b', 'b c'] }),
    {},
  );
  expect(titlesOf(states)).toEqual(['Region b is down or unreachable']);
  expect(states.at(-2)).toMatchObject({ open: [], isChecking: true });
  expect(states.at(-1)).toMatchObject({ open: [], isChecking: false });
});

test('a link that stays down becomes an incident after 5 s, and keeps the time when it was first seen', () => {
  const states = watch(...times(3, {}), ...times(7, { cutLinks: ['a b'] }));
  expect(states.map(({ open }) => open.length)).toEqual([0, 0, 0, 0, 0, 0, 0, 0, 1, 1]);
  expect(states.at(-1)?.open).toMatchObject([{ firstSeenMs: startMs + 3_000, startedAtMs: null }]);
});

const down = (atMs: number, active = true): NodeEvent => ({ kind: 'regionDown', subject: 'b', active, atMs });

test('a page that is opened during an outage shows it immediately, with the start that the nodes recorded', () => {
  const events = { 'a-1': [down(10_000), down(20_000, false), down(40_000)], 'a-2': [down(5_000)] };
  for (const faults of [{ dead: ['b-1'] }, { cutLinks: ['a b'] }])
    expect(watch({ ...faults, events, isOpenedLate: true })[0]?.open).toMatchObject([{ startedAtMs: 40_000 }]);
});

test('an incident has an unknown start time if no running node recorded its start', () => {
  const events = { 'a-1': [down(10_000), { kind: 'started', subject: '', atMs: 20_000 } as const] };
  expect(watch({ dead: ['b-1'], events, isOpenedLate: true })[0]?.open).toMatchObject([{ startedAtMs: null }]);
});

test('a fault that ends and recurs is a new incident', () => {
  const states = watch({ dead: ['a-2'] }, { dead: ['a-2'] }, {}, { dead: ['a-2'] });
  expect(states.map(({ open }) => open[0]?.firstSeenMs)).toEqual([startMs, startMs, undefined, startMs + 3_000]);
});

test('after its browser tab was in the background, the console does not assume that a fault lasted the whole time', () => {
  const faults = { dead: ['b-1'], isOpenedLate: true };
  const [before = noIncidents] = watch({ ...faults, events: { 'a-1': [down(10_000)] } });
  const later = clusterWith(shape, { ...faults, events: { 'a-1': [down(150_000)] } });
  expect(track(before, later, 200_000).open).toMatchObject([{ startedAtMs: 150_000 }]);
});
