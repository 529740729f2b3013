import { test } from 'vitest';
import { Drill } from './drill.ts';

test(
  'after a remote write has halted two regions, applications keep running, and the manual restores all regions without a corrected build',
  { timeout: 180_000 },
  async () => {
    const drill = await Drill.start({ kind: 'throw', onlyRemote: true });
    await drill.halt();
    await drill.expectServiceDuringHalt();
    await drill.recoverByManual();
    await drill.expectRecovered();
  },
);
