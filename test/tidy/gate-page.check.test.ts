import { expect, test } from 'vitest';
import { readSource } from './source.ts';

test('the manual shows the metrics gate exactly as the examples have it', () => {
  const [, shown] = /^```js\n(.*?)^```$/ms.exec(readSource('docs/gates.md').text) ?? [];
  expect(shown).toBe(readSource('examples/gates/error-rate.mjs').text);
});
