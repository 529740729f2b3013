import { describe, expect, test } from 'vitest';
import { B, C, layouts } from './testing/agent-host.ts';
import { killAtEachOperation, runRandomTrials, type Scenario } from './testing/agent-trial.ts';

const scenarios: Record<string, Scenario> = {
  'a change': { killed: { kind: 'store', texts: B } },
  'a return': { before: { kind: 'candidate', texts: C }, killed: { kind: 'abort' } },
};

describe.each(layouts)('with the layout %s', (layout) => {
  test('under random changes, file damage and faults, the agent never exposes a partial version, and ends with the stored files', async () => {
    await expect(runRandomTrials(layout, 25)).resolves.toBeUndefined();
  });

  test.each(Object.entries(scenarios))(
    'an agent that is killed at any file operation of %s never exposes a partial version, and ends with the stored files',
    async (_, scenario) => {
      expect(await killAtEachOperation(layout, scenario)).toBeGreaterThan(10);
    },
  );
});
