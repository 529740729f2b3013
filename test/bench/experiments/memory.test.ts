import { expect, test } from 'vitest';
import { anonymousMiB, ownMemoryMiB } from './memory.ts';

test('the memory measurement counts anonymous memory, and not memory-mapped files', () => {
  const status = 'Name:\tnode\nVmRSS:\t  900000 kB\nRssAnon:\t  102400 kB\nRssFile:\t  790000 kB\n';
  expect(anonymousMiB(status)).toBe(100);
  expect(anonymousMiB('Name:\tnode\n')).toBeNaN();
});

test('the memory measurement is NaN for a process that does not exist', () => {
  expect(ownMemoryMiB(2 ** 30)).toBeNaN();
});
