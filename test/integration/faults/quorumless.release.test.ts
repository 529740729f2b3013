import { describe, test } from 'vitest';
import { holdersAway } from '../../faults/holders-away.ts';
import { minorityWrites } from '../../faults/minority.ts';
import { promote10k } from '../../faults/promote-10k.ts';
import { twoSurvivors } from '../../faults/two-survivors.ts';
import { runCheck } from './run-check.ts';

describe('a region without its majority', () => {
  test('promotes what a lost node had accepted, from the node that holds a copy', (context) =>
    runCheck(context, twoSurvivors, 1));
  test('merges what both sides of a cut wrote, and records each loser', (context) =>
    runCheck(context, minorityWrites, 2));
  test('accepts writes while all replicas of a key are down, and promotes them later', (context) =>
    runCheck(context, holdersAway, 1));
  test('promotes 10,000 pending writes once each', (context) => runCheck(context, promote10k, 1));
});
