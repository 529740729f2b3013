import { test } from 'vitest';
import { rebuildFounder } from './rebuilt-founder.ts';

test(
  'I19, I20: the first region of a cluster, rebuilt without its data, is no majority for clients that know the other regions, and rejoins over direct links',
  { tags: 'slow' },
  () => rebuildFounder({}),
);
