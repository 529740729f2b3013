// The fixture `format-9-budget`: the reports of two instances with a budget. A stored version has crashed on one of them, and the other is trying it.
// Instances of different releases share a budget through these names and values.
import { utf8Encode } from '@skerry/base';
import {
  isLeasedReport,
  readFailureMark,
  readInstanceReport,
  readSlotClaim,
  recordKey,
  rolloutKeys,
} from '@skerry/delivery-records';
import { expect, test } from 'vitest';
import { readJson } from './folders.ts';

test('the queue, claims, failure marks and reports of version 0.6 keep their names and their meaning', () => {
  const keys = rolloutKeys('app/');
  const records = Object.entries(readJson<Record<string, string>>('format-9-budget', 'records.json')).map(
    ([name, value]) => ({ name, key: recordKey('report', 'app/', name), value: utf8Encode(value) }),
  );
  const under = (prefix: string): Uint8Array[] =>
    records.filter(({ key }) => key.startsWith(prefix)).map(({ value }) => value);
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
  // The cleanup of 0.5 deletes any other report whose name has a second segment.
  expect(records.filter(({ name }) => name.includes('/') && !name.startsWith('instance/'))).toEqual([]);
});
