import { describe, test } from 'vitest';
import { growth } from '../../scenarios/scale/growth.ts';
import { split } from '../../scenarios/scale/split.ts';
import { runCheck } from './run-check.ts';

describe('no call fails', () => {
  test('while three nodes are added to a region and removed again', (context) => runCheck(context, growth, 1));
  test('while one partition splits and spreads over more nodes', (context) => runCheck(context, split, 1));
});
