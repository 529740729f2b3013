import { describe, test } from 'vitest';
import { regionCatchUp } from '../../scenarios/scale/region-catch-up.ts';
import { regionCut } from '../../scenarios/faults/region-cut.ts';
import { regionDetection } from '../../scenarios/faults/region-detection.ts';
import { regionModel } from '../../scenarios/faults/region-model.ts';
import { regionSteady } from '../../scenarios/scale/region-steady.ts';
import { slowLine } from '../../scenarios/faults/slow-line.ts';
import { wideAreaLines } from '../../scenarios/faults/wide-area-lines/scenario.ts';
import { runCheck, runShort } from './run-check.ts';

describe('replication between regions', () => {
  test('catches up over a slow, high-latency link, and sends nothing twice', (context) =>
    runCheck(context, slowLine, 1));
  test.for(['direct', 'nats'] as const)(
    'keeps its connections and its progress on lossy, stalling and intermittent lines (%s)',
    { timeout: 1_200_000 },
    async (link, context) => {
      await runShort(context, wideAreaLines, { trials: 1, link });
    },
  );
  test('shows a killed or partitioned region as down', (context) => runCheck(context, regionDetection, 1));
  test('converges after a network partition', (context) => runCheck(context, regionCut, 1));
  test('catches up after a long outage', (context) => runCheck(context, regionCatchUp, 1));
  test('keeps up with a steady load', (context) => runCheck(context, regionSteady, 1));
  test('agrees with a simple model under random faults', (context) => runCheck(context, regionModel, 1));
});
