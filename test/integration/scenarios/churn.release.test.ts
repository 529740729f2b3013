import { test } from 'vitest';
import { churn } from '../../scenarios/age/churn/scenario.ts';
import { runCheck } from './run-check.ts';

test('real nodes do not accumulate descriptors under churn', { timeout: 900_000 }, (context) =>
  runCheck(context, churn, 1),
);
