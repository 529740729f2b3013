import { test } from 'vitest';
import { fillAndFree } from './full-region.ts';

test(
  'a region that another region has filled keeps its lease, and recovers once the keys are deleted there',
  { timeout: 180_000 },
  (context) => fillAndFree(context, { link: 'direct', restarts: false }),
);
