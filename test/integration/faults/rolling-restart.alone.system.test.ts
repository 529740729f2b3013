import { test } from 'vitest';
import { rollingRestart } from '../../faults/rolling-restart.ts';
import { runCheck } from './run-check.ts';

// Half of the clients have a timeout of one second, so the nodes must not compete with other tests for the CPU and the disk.
test('a region restarts node by node without a failed call', (context) => runCheck(context, rollingRestart, 1));
