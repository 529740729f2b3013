import { utf8Encode } from '@skerry/base';
import { recordKey } from '@skerry/delivery-records';
import { expect, test } from 'vitest';
import { RolloutRecords } from './records.ts';

test("a report that is named like a controller's record does not replace that record", () => {
  const records = new RolloutRecords('shop/');
  const selection = (id: string) => ({ value: utf8Encode(JSON.stringify({ id, stage: 1 })), version: '1' });
  records.take(records.keys.selection('p1'), selection('real'));
  for (const name of ['selection/p1', 'controller/selection/p1'])
    records.take(recordKey('report', 'shop/', name), selection('forged'));
  expect(records.selections.get('p1')?.id).toBe('real');
});
