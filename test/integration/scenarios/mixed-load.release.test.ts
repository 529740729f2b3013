import { describe, test } from 'vitest';
import { badLines } from '../../scenarios/faults/bad-lines.ts';
import { bank } from '../../scenarios/faults/bank.ts';
import { clockFaults } from '../../scenarios/faults/clock-faults.ts';
import { killPoints } from '../../scenarios/faults/kill-points.ts';
import { kills } from '../../scenarios/faults/kills.ts';
import { membership } from '../../scenarios/faults/membership.ts';
import { mixedVersions } from '../../scenarios/upgrades/mixed-versions.ts';
import { oddClients } from '../../scenarios/faults/odd-clients.ts';
import { partitions } from '../../scenarios/faults/partitions.ts';
import { pauses } from '../../scenarios/faults/pauses.ts';
import { starved } from '../../scenarios/faults/starved.ts';
import { runCheck, runVariant } from './run-check.ts';

describe('a region under a mixed workload keeps its guarantees', () => {
  test('when all nodes are killed at once', (context) =>
    runVariant(context, kills, { only: 'all nodes', events: ['another leader'] }));
  test('when a node is killed at a storage step', (context) => runCheck(context, killPoints, 3));
  test('when nodes are paused', (context) => runCheck(context, pauses, 2));
  test('when the network is partitioned', (context) => runCheck(context, partitions, 3));
  test('when clocks are wrong', (context) => runVariant(context, clockFaults, { only: 'the leader an hour ahead' }));
  test('when transactions transfer money between partitions and a node is killed', (context) =>
    runCheck(context, bank, 1));
  test('when frames arrive twice and late', (context) =>
    runVariant(context, badLines, { only: 'twice and late', events: ['a frame came twice'] }));
  test('when the leader stalls', (context) => runVariant(context, starved, { only: "the leader's event loop" }));
  test('when two clients share an ID and the leader is killed', (context) =>
    runVariant(context, oddClients, { only: 'one id, and the leader', events: ['another leader'] }));
  test('when a member is replaced in one step', (context) =>
    runVariant(context, membership, { only: 'replaced in one step' }));
  test('when a node speaks another protocol version', (context) => runCheck(context, mixedVersions, 1));
});
