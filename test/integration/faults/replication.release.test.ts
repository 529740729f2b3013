import { describe, test } from 'vitest';
import { regionCatchUp } from '../../faults/region-catch-up.ts';
import { regionCut } from '../../faults/region-cut.ts';
import { regionModel } from '../../faults/region-model.ts';
import { regionSteady } from '../../faults/region-steady.ts';
import { slowLine } from '../../faults/slow-line.ts';
import { runCheck } from './run-check.ts';

describe('replication between regions', () => {
  test('catches up over a slow, high-latency link, and sends nothing twice', (context) =>
    runCheck(context, slowLine, 1));
  test('converges after a network partition', (context) => runCheck(context, regionCut, 1));
  test('catches up after a long outage', (context) => runCheck(context, regionCatchUp, 1));
  test('keeps up with a steady load', (context) => runCheck(context, regionSteady, 1));
  test('agrees with a simple model under random faults', (context) => runCheck(context, regionModel, 1));
});
