import { test } from 'vitest';
import { datacenterOutage } from '../../scenarios/faults/datacenter-outage/scenario.ts';
import { failoverKill } from '../../scenarios/faults/failover-kill.ts';
import { failoverQuiet } from '../../scenarios/faults/failover-quiet.ts';
import { powerCut } from '../../scenarios/faults/power-cut.ts';
import { quorumless } from '../../scenarios/faults/quorumless.ts';
import { rollingRestart } from '../../scenarios/faults/rolling-restart.ts';
import { runCheck, runShort } from './run-check.ts';

test('a region whose leader is killed loses no acknowledged write, and applies none twice', (context) =>
  runCheck(context, failoverKill, 1));
test('an idle region whose leader freezes accepts a write through any node, and keeps its leases and locks', (context) =>
  runCheck(context, failoverQuiet, 1));
test('a region has every acknowledged write after a power cut', (context) => runCheck(context, powerCut, 1));
test('the last running node of a region serves reads and quorum-less writes, and the writes are committed when the other nodes return', (context) =>
  runCheck(context, quorumless, 2));
test('a region restarts node by node without a failed call', (context) => runCheck(context, rollingRestart, 1));
test('three regions that are 80 ms apart survive an outage over direct links', { timeout: 180_000 }, (context) =>
  runShort(context, datacenterOutage, { trials: 1, link: 'direct', only: 'outage' }),
);
