import { describe, test } from 'vitest';
import { backupSize } from '../../scenarios/scale/backup-size.ts';
import { beyondMemory } from '../../scenarios/scale/beyond-memory.ts';
import { consoleSize } from '../../scenarios/scale/console-size.ts';
import { restartSize } from '../../scenarios/scale/restart-size.ts';
import { runCheck } from './run-check.ts';

describe('a region with much data', () => {
  test('saves, verifies and restores a backup of 5,000 keys in each restore mode, while another client writes', (context) =>
    runCheck(context, backupSize, 5_000));
  test('restarts a node with all its keys', (context) => runCheck(context, restartSize, 1));
  test('stores as much data as a node has memory', (context) => runCheck(context, beyondMemory, 1));
  test('shows its keys in the console', (context) => runCheck(context, consoleSize, 20_000));
});
