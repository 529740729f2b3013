import { expect, test } from 'vitest';
import { settingWarnings } from './warnings.ts';

test('a bootstrap token causes a warning if it has several lines, and none if it has blanks', () => {
  const warningsOf = (bootstrapToken: string): string[] => settingWarnings({ bootstrapToken, auditPrefixes: [] });
  expect(warningsOf('four words\nand a line')).toEqual([expect.stringContaining('has several lines')]);
  expect(warningsOf('four words and blanks')).toEqual([]);
});
