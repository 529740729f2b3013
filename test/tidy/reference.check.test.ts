import { expect, test } from 'vitest';
import { referencePages } from '../../infra/generate/pages.ts';
import { listFiles } from './source.ts';

const generated = (await referencePages()).map(({ path }) => path);

test('docs/reference holds only generated pages', () => {
  const others = listFiles('docs/reference').filter((path) => !generated.includes(path));
  expect(others, 'move this text to the page in docs/ that owns its topic').toEqual([]);
});
