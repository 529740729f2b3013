// The fixture `format-9-rule-log`: an entry for each kind of safeguard, and the marker of a section that has dropped entries.
import { utf8Decode, utf8Encode } from '@skerry/base';
import {
  changeRulesPrefix,
  decodeRuleLogEntry,
  encodeRuleLogEntry,
  isRuleLogMarker,
  operatorSchemasPrefix,
  ruleLogKey,
  ruleLogMarkerKey,
  ruleLogSection,
  ruleLogTime,
  schemaKeys,
  weakeningsOf,
} from '@skerry/delivery-records';
import { expect, test } from 'vitest';
import { readJson } from './folders.ts';

const records = Object.entries(readJson<Record<string, string>>('format-9-rule-log', 'records.json'));
const entries = records.filter(([key]) => !isRuleLogMarker(key));

test('the entries of the rule log of version 0.7 keep their keys', () => {
  const freeze = `${changeRulesPrefix}freeze/sale`;
  const changed = [
    freeze,
    `${changeRulesPrefix}protection/prod`,
    `${operatorSchemasPrefix}passwords`,
    schemaKeys('app/').current,
  ];
  const versionOf = (key: string): string => key.slice(key.lastIndexOf('/') + 1, key.lastIndexOf('-'));

  expect(entries.map(([key]) => key)).toEqual(
    changed.map((key, at) => ruleLogKey(key, versionOf(entries[at]?.[0] ?? ''))),
  );
  expect(records.filter(([key]) => isRuleLogMarker(key)).map(([key, dropped]) => [key, ruleLogTime(dropped)])).toEqual([
    [ruleLogMarkerKey(ruleLogSection(freeze)), 1_798_936_700_000],
  ]);
});

test('the entries of the rule log of version 0.7 keep their bytes and their meaning', () => {
  const meanings = entries.map(([key, value]) => {
    const entry = decodeRuleLogEntry(utf8Encode(value));
    expect(entry && utf8Decode(encodeRuleLogEntry(entry))).toBe(value);
    return [entry?.author, ...(entry?.changes.flatMap((change) => weakeningsOf(change, ruleLogTime(key))) ?? [])];
  });
  expect(meanings).toEqual([
    ['ann', expect.stringContaining('now ends at 2098-01-01T00:00:00Z instead of 2099-01-01T00:00:00Z')],
    ['ann', expect.stringMatching(/from 10m to 0s, .* the stages 1,25%, .* from 1m to 0s$/)],
    [null, expect.stringContaining('no longer hidden as secrets')],
    ['pipeline', expect.stringContaining('this ends the schema')],
  ]);
});
