import { schemaKeys, schemaRecordLimits } from '@skerry/delivery-records';
import { expect, test } from 'vitest';
import { parseChanges } from './record-changes.ts';

test('the refusal of a large schema record has the limit in its details', () => {
  const { bytesMax } = schemaRecordLimits;
  const step = { kind: 'set', key: schemaKeys('shop/').current, value: new Uint8Array(bytesMax + 1) } as const;
  expect(parseChanges([step])).toMatchObject({ code: 'LIMIT_EXCEEDED', details: { bytesMax } });
});
