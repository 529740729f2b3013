import type { ChangeLine } from '@skerry/delivery';
import { expect, test } from 'vitest';
import { changeOutput } from './change-output.ts';

const odd = 'x\n\u001b[2J\u009b\u2028\u202e';
const line: ChangeLine = {
  kind: 'write',
  timeMs: 0,
  region: odd,
  author: odd,
  message: odd,
  commit: null,
  bypass: odd,
  keys: [odd, 'b'],
  deleted: ['b'],
  rollout: null,
  gap: null,
};

test('a change is one line of plain text, whatever its names and its message contain', () => {
  const shown = String.raw`x\n\u001b[2J\u009b\u2028\u202e`;
  expect(changeOutput(line, 'table')).toBe(
    `1970-01-01T00:00:00.000Z  ${shown}  ${shown} changed ${shown}, and deleted b (bypass: ${shown}): ${shown}\n`,
  );
});

test('its JSON has no control character either, and keeps the exact message', () => {
  const json = changeOutput(line, 'json');
  expect(json).toMatch(/^[^\p{Cc}\u2028]+\n$/u);
  expect(JSON.parse(json)).toMatchObject({ time: '1970-01-01T00:00:00.000Z', message: odd, keys: [odd, 'b'] });
});
