import { spawnSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { expect, test } from 'vitest';
import { skerryBin } from '../../support/harness/cli.ts';

// Only Linux has a device that is always full.
test.runIf(process.platform === 'linux')(
  'a command exits with 1 and a one-line error if its standard output is on a full disk',
  () => {
    const full = openSync('/dev/full', 'w');
    const { status, stderr } = spawnSync(process.execPath, [skerryBin, '--help'], {
      encoding: 'utf8',
      stdio: ['ignore', full, 'pipe'],
    });
    const both = spawnSync(process.execPath, [skerryBin, '--help'], { stdio: ['ignore', full, full] });
    closeSync(full);
    expect([status, stderr]).toEqual([
      1,
      'skerry: cannot write standard output: ENOSPC: no space left on device, write\n',
    ]);
    expect(both.status).toBe(1);
  },
);
