// The fixture `format-9-departures`: the records of vanished and crash-looping instances in two regions.
import { utf8Encode } from '@skerry/base';
import { isLeasedReport, recordKey, rolloutKeys, TroubleRecords } from '@skerry/delivery-records';
import { expect, test } from 'vitest';
import { readJson } from './folders.ts';

test('the records of departures of version 0.7 keep their names and their meaning', () => {
  const records = Object.entries(readJson<Record<string, string>>('format-9-departures', 'records.json'));
  const keys = records.map(([name]) => recordKey('report', 'app/', name));
  const trouble = new TroubleRecords();
  for (const [name, value] of records) trouble.take(name, utf8Encode(value));
  const read = (...reachable: string[]) =>
    trouble.read({ reportOf: () => undefined, isReachable: (region) => reachable.includes(region) });

  expect(keys).toEqual(['r1', 'r2'].map((region) => rolloutKeys('app/').departures(region)));
  expect(keys.filter((key) => isLeasedReport(key))).toEqual([]);
  expect(read('r1', 'r2')).toMatchObject({
    vanished: { count: 13, oldestMs: 1_798_936_700_000, latest: [{ name: 'far-1' }, { name: 'web-7' }] },
    crashLooping: { count: 1, latest: [{ name: 'web-2' }] },
  });
  expect(Object.keys(read('r2'))).toEqual(['vanished']);
});
