// The fixture `format-9-budget`: the reports of two instances with a budget. A stored version has crashed on one of them, and the other is trying it.
// The fixture `format-9-harm`: the records of a tested reload, and of a version that has failed after its start.
// Instances of different releases share a budget through these names and values.
import { utf8Encode } from '@skerry/base';
import {
  isLeasedReport,
  readFailureMark,
  readHarmMark,
  readInstanceReport,
  readSlotClaim,
  recordKey,
  rolloutKeys,
} from '@skerry/delivery-records';
import { expect, test } from 'vitest';
import { readJson } from './folders.ts';

const keys = rolloutKeys('app/');

function readFixture(fixture: string) {
  const records = Object.entries(readJson<Record<string, string>>(fixture, 'records.json')).map(([name, value]) => ({
    name,
    key: recordKey('report', 'app/', name),
    value: utf8Encode(value),
  }));
  const under = (prefix: string): Uint8Array[] =>
    records.filter(({ key }) => key.startsWith(prefix)).map(({ value }) => value);
  return { records, under };
}

test('the queue, claims, failure marks and reports of version 0.6 keep their names and their meaning', () => {
  const { records, under } = readFixture('format-9-budget');
  const claims = under(keys.claim('')).map((value) => readSlotClaim(value));
  const { version = '', region = '' } = claims[0] ?? {};

  expect(claims.filter((claim) => claim?.held)).toMatchObject([{ tries: 0, marked: true }]);
  expect(claims.filter((claim) => !claim?.held)).toMatchObject([{ tries: 1, marked: true, version }]);
  expect(under(keys.queue(region, version, ''))).toHaveLength(1);
  expect(under(keys.mark(version, '')).map((value) => readFailureMark(value))).toMatchObject([{ failures: 1 }]);
  const reports = under(keys.report('')).map((value) => readInstanceReport(value));
  expect(reports.filter((report) => report?.hasSlot)).toMatchObject([{ starting: true, restartMs: 5_500 }]);
  expect(reports.filter((report) => !report?.hasSlot)).toMatchObject([{ waiting: 'failure', maxUnavailable: 1 }]);
  expect(records.filter(({ key }) => !isLeasedReport(key)).map(({ name }) => name)).toEqual(['seen']);
  expect(records.filter(({ name }) => name.includes('/') && !name.startsWith('instance/'))).toEqual([]);
});

test('the harm marks and the records of reloads of version 0.7 keep their names and their meaning', () => {
  const { records, under } = readFixture('format-9-harm');
  const claims = under(keys.reloadClaim('')).map((value) => readSlotClaim(value));
  const reports = under(keys.report('')).map((value) => readInstanceReport(value));
  const harmful = '062ae6f7e7d7f9f6';

  expect(claims).toMatchObject([{ held: false }, { held: true }]);
  expect(under(keys.claim(''))).toEqual([]);
  expect(under(keys.survival(claims[0]?.version ?? '', ''))).toHaveLength(1);
  expect(under(keys.harm(harmful, '')).map((value) => readHarmMark(value))).toMatchObject([
    { name: 'web-2', region: 'r1', afterMs: 4_001 },
  ]);
  expect(under(keys.mark(harmful, '')).map((value) => readFailureMark(value))).toMatchObject([{ failures: 6 }]);
  expect(reports).toMatchObject([{ state: 'healthy', waiting: 'failure', waitCause: 'harm' }]);
  expect(records.filter(({ key }) => !isLeasedReport(key))).toEqual([]);
});
