import { test } from 'vitest';
import { rebuildFounder } from './rebuilt-founder.ts';

test(
  'I19, I20: a rebuilt founding region does not count as a majority for clients that know the other regions, and rejoins over direct links',
  { tags: 'slow' },
  () => rebuildFounder({}),
);
