import { StateMachine } from '@skerry/replica';
import { expect, test, vi } from 'vitest';
import { names, untilRolled } from '../testing/maintained-region.ts';
import { TestRegion } from '../testing/region.ts';
import { until } from '../testing/until.ts';

test('a halted region names its entry, and a rolling update with other settings passes it and resumes it', async (context) => {
  const region = await TestRegion.start(names);
  context.onTestFinished(() => region.stop());
  await region.ready();
  const apply = Reflect.get(StateMachine.prototype, 'apply');
  const bug = vi.spyOn(StateMachine.prototype, 'apply').mockImplementation(function (this: StateMachine, ...given) {
    const batch = apply.apply(this, given);
    if (batch.changes.some(({ key }) => key === 'bad')) throw new TypeError('cannot apply the value poison');
    return batch;
  });
  context.onTestFinished(() => bug.mockRestore());

  expect(await region.set('a', 'bad', 'poison', 'timeout=300')).toMatchObject({
    body: { code: 'TIMEOUT', definite: false },
  });
  expect(await region.set('b', 'other', 'v')).toMatchObject({ status: 503, body: { code: 'NO_LEADER' } });
  const status = await region.adminStatus('a');
  expect(status).toMatchObject({
    partitions: [{ role: 'halted', quorum: false }],
    outOfService: [{ kind: 'halted', partition: 0, origins: ['region-1'], keys: ['bad'] }],
    warnings: expect.arrayContaining([expect.objectContaining({ what: expect.stringContaining('threw TypeError') })]),
  });
  const metrics = await (await fetch(`${region.node('a').server?.adminUrl}/metrics`)).text();
  expect(metrics).toMatch(/^skerry_halted_entry_info\{partition="0",index="\d+",origin="region-1",keys="\\"bad\\""/m);
  await until('the halt is logged', () => region.logLines.some((line) => line.includes('has halted before entry')));
  expect(JSON.stringify([status, metrics, region.logLines])).not.toContain('poison');

  // The first node starts with the bug again, and the others with the corrected build.
  for (const name of ['a', 'b', 'c']) {
    await region.node(name).server?.stop();
    await region.startNode(name, { bootstrap: names, timing: { forwardRetryMs: 900 } });
    await untilRolled(region, name);
    bug.mockRestore();
  }
  expect(await region.get('a', 'bad')).toBe('poison');
  expect(region.fatals).toEqual([]);
});
