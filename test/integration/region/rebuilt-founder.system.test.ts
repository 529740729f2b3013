import { test } from 'vitest';
import { rebuildFounder } from './rebuilt-founder.ts';

test(
  'I19, I20: a rebuilt founding region is no majority for informed clients, and rejoins over direct links',
  { tags: 'slow' },
  () => rebuildFounder({}),
);
