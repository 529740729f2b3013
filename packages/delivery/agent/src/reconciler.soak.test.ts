import { describe, expect, test } from 'vitest';
import { B, C, layouts } from './testing/agent-host.ts';
import { killAtEachOperation, runRandomTrials, type Scenario } from './testing/agent-trial.ts';

const scenarios: Record<string, Scenario> = {
  'a candidate': { killed: { kind: 'candidate', texts: C } },
  'a hotfix under a candidate': { before: { kind: 'candidate', texts: C }, killed: { kind: 'store', texts: B } },
  'a repair': { before: { kind: 'damage', name: 'an edit' }, killed: { kind: 'verify' } },
  'a change whose state directory is then deleted': {
    killed: { kind: 'store', texts: B },
    after: { kind: 'damage', name: 'a deleted state directory' },
  },
};

describe.each(layouts)('with the layout %s', (layout) => {
  test('in 400 trials of random changes, file damage and faults, the agent never exposes a partial version, and ends with the stored files', async () => {
    await expect(runRandomTrials(layout, 400)).resolves.toBeUndefined();
  });

  test.each(Object.entries(scenarios))(
    'an agent that is killed at any file operation of %s never exposes a partial version, and ends with the stored files',
    async (_, scenario) => {
      expect(await killAtEachOperation(layout, scenario)).toBeGreaterThan(10);
    },
  );
});
