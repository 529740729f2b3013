import type { NodeEvent } from '@skerry/diagnosis';
import { clusterWith } from '@skerry/diagnosis/testing';
import { expect, test } from 'vitest';
import { timelineOf } from './timeline.ts';

const texts = (events: Readonly<Record<string, readonly NodeEvent[]>>): string[] =>
  timelineOf(clusterWith({ a: 3, b: 1, c: 1 }, { events }).nodes).map(({ atMs, text }) => `${atMs} ${text}`);

const nodeDown = (atMs: number, active = true): NodeEvent => ({ kind: 'nodeDown', subject: 'a-1', active, atMs });
const elected = (atMs: number, ...partitions: number[]): NodeEvent => ({
  kind: 'elected',
  subject: 'a-2',
  partitions,
  atMs,
});

test('an event that several nodes observe is one timeline entry, and the newest entry comes first', () => {
  expect(
    texts({ 'a-2': [nodeDown(100), elected(600, 0), elected(1_100, 1)], 'a-3': [nodeDown(300), elected(800, 0, 1)] }),
  ).toEqual(['600 a-2 was elected leader of partitions 0 and 1 in a.', '100 a-1 became unreachable from a-2 and a-3.']);
});

test('an event that repeats within seconds is listed in the timeline each time', () => {
  expect(
    texts({ 'a-2': [nodeDown(0), nodeDown(1_000, false), nodeDown(2_000), elected(3_000, 0), elected(4_000, 0)] }),
  ).toHaveLength(5);
});

test('observations of an event that are 6 s apart are separate timeline entries', () => {
  expect(texts({ 'a-2': [nodeDown(0)], 'a-3': [nodeDown(6_000)] })).toHaveLength(2);
});

test("the timeline merges several regions' reports of an outage and an eviction", () => {
  const seen: NodeEvent[] = [
    { kind: 'regionDown', subject: 'b', active: true, atMs: 0 },
    { kind: 'evicted', subject: 'b', active: true, atMs: 9_000 },
    { kind: 'voters', subject: '', regions: ['a', 'c'], atMs: 9_500 },
  ];
  expect(
    texts({
      'a-1': seen,
      'a-2': seen,
      'c-1': seen,
      'b-1': [{ kind: 'voters', subject: '', regions: ['a', 'c'], atMs: 60_000 }],
    }),
  ).toEqual([
    '9500 The voting regions changed to a and c.',
    '9000 b was evicted.',
    '0 b became unreachable from a and c.',
  ]);
});

test('the timeline omits an unknown kind of event from a later version', () => {
  expect(texts({ 'a-1': [{ kind: 'future', subject: '', atMs: 0 } as never] })).toEqual([]);
});
