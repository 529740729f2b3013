import { expect, test } from 'vitest';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { testTerminal } from '../testing/test-terminal.ts';
import { reportIfHomeIsDown } from './home.ts';

test.each([
  ['region-1', /^$/],
  ['region-2', /^waiting: region-1 is unreachable.*--home region-2\n$/],
])('a history command that is connected to %s prints %s', (region, expected) => {
  const db = Object.assign(new MemoryDatabase(), { inRegion: region });
  const terminal = testTerminal();
  reportIfHomeIsDown({ db, terminal, output: 'table', home: null });
  expect(terminal.errors()).toMatch(expected);
});
