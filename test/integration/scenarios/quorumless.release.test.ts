import { describe, test } from 'vitest';
import { holdersAway } from '../../scenarios/faults/holders-away.ts';
import { minorityWrites } from '../../scenarios/faults/minority.ts';
import { promote10k } from '../../scenarios/scale/promote-10k.ts';
import { twoSurvivors } from '../../scenarios/faults/two-survivors.ts';
import { runCheck } from './run-check.ts';

describe('a region without a quorum', () => {
  test('promotes the pending writes of a lost node from another node that has a copy', (context) =>
    runCheck(context, twoSurvivors, 1));
  test('merges the writes from both sides of a network partition, and records each losing write', (context) =>
    runCheck(context, minorityWrites, 2));
  test('accepts writes while all replicas of a key are down, and promotes them later', (context) =>
    runCheck(context, holdersAway, 1));
  test('promotes 10,000 pending writes once each', (context) => runCheck(context, promote10k, 1));
});
