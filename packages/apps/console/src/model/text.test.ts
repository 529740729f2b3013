import { expect, test } from 'vitest';
import { timeText } from './text.ts';

test.each([
  ['with a date', 0],
  ['of today', Date.now()],
])('a time %s names its zone', (_, wallMs) => {
  const parts = new Intl.DateTimeFormat(undefined, { timeZoneName: 'short' }).formatToParts(wallMs);
  expect(timeText(wallMs)).toContain(parts.find(({ type }) => type === 'timeZoneName')?.value);
});
