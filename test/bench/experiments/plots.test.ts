import { expect, test } from 'vitest';
import { measureElections } from './election.ts';
import { electionPlots } from './plots.ts';

test('the plots of packets per election have a line for each simulated range of timeouts, and none for real processes', async () => {
  const simulated = await measureElections({ trials: 2, trialsOfEqual: 1, realTrials: 0, folder: '', say: () => {} });
  const real = { name: 'real processes', trials: 1, electedMs: [100], gaveUp: 0, messages: null, messageCounts: [] };
  for (const { electedMs, messageCounts } of simulated) expect(messageCounts).toHaveLength(electedMs.length);

  const plots = electionPlots([...simulated, real], '');
  for (const { name } of simulated)
    expect(plots[name.includes('pre-vote') ? 'elections-packets-skerry' : 'elections-packets-paper']).toContain(name);
  expect(plots['elections-skerry']).toContain(real.name);
  expect(plots['elections-packets-skerry']).not.toContain(real.name);
});
