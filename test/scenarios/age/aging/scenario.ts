import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createTestDirectory, removeTestDirectory } from '../../../support/directories.mjs';
import { besideSources } from '../../lib/beside-sources.ts';
import { hasFaketime, sharedClockEnv } from '../../lib/clocks.ts';
import type { Report, Scenario } from '../../lib/scenario.ts';
import type { DriverMessage } from './driver.ts';

/**
 * Invariant I26 for real processes. The callers must age with the nodes, so the whole run happens in `driver.ts`, a child
 * process whose own children inherit its clock.
 */
export const aging: Scenario = {
  name: 'aging',
  summary:
    'all clocks move past a day, a week and 31 days: every API works, leases expire, and an idle cluster commits nothing',
  trials: 1,
  run: async ({ say, only = '', link = 'direct' }) => {
    if (!hasFaketime) return { figures: [], violations: [], skipped: 'aging needs faketime' };
    const directory = createTestDirectory('clocks');
    try {
      const env = { ...process.env, ...sharedClockEnv(join(directory, 'offset')) };
      const driver = fork(besideSources('../dist/scenarios/age/aging/driver.js'), [link, only], { env, execArgv: [] });
      let report: Report | undefined;
      driver.on('message', (message: DriverMessage) => {
        if ('line' in message) say(message.line);
        else report = message.report;
      });
      const [code, signal] = (await once(driver, 'close')) as unknown[];
      if (report === undefined) throw new Error(`the driver exited with ${String(code ?? signal)}, without a report`);
      return report;
    } finally {
      removeTestDirectory(directory);
    }
  },
};
