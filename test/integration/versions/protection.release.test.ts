import { describe, expect, test } from 'vitest';
import { whyNoBuilds } from '../../support/harness/builds.ts';
import { outputOf } from '../../support/harness/program.ts';
import { earlierVersions, expectLoads, jsonOf, patience, Service, startNode } from './service.ts';

// Skipped where the releases cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds(...earlierVersions) !== null)(
  'under protections and freezes (skipped without the git history)',
  () => {
    test('a rollout of 0.5 passes if it lasts long enough and otherwise stays open, and 0.5 reads an abort for a freeze', async () => {
      const region = await startNode('0.7');
      const service = await Service.in(region);
      const instances = [await service.binding('0.5')];
      const protect = (time: string): Promise<string> =>
        outputOf(service.run('0.7', `protect set shop --keys shop/** --min-rollout ${time}`));
      await expect.poll(async () => (await region.nodes[0]?.status())?.upgrade?.state, patience).toBe('finalized');

      // The bake time is a second.
      await protect('500ms');
      expect(await jsonOf(service.apply('0.5', '2', '100%'))).toMatchObject({ rollout: { state: 'promoted' } });
      await service.settled();
      expect(await service.apply('0.5', 'direct').ended).toMatchObject({
        stderr: expect.stringContaining('PROTECTED'),
      });

      await protect('1h');
      expect(await service.apply('0.5', '3', '100%').ended).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(/PROTECTED.*the rollout stays in its stage/s),
      });
      expect((await service.status('0.5')).summaries[0]).toMatchObject({ state: 'running' });
      await protect('500ms');
      expect(await jsonOf(service.rollout('0.5', 'promote'))).toMatchObject({ state: 'promoted' });
      await service.settled();

      const controller = service.apply('0.7', '4', '100% --gate');
      await service.atGate(controller);
      await outputOf(service.run('0.7', 'freeze set launch --keys shop/** --until 1h'));
      expect(await controller.ended).toMatchObject({ code: 2, stdout: expect.stringContaining('"reason":"frozen"') });
      expect((await service.status('0.5')).summaries[0]).toMatchObject({ state: 'aborted', reason: 'frozen' });
      expect(await outputOf(service.run('0.5', 'rollout status shop/'))).toContain('launch');
      await expectLoads(instances, ['1', '2', '3', '4', '3']);
    });

    test('fixed stages bind a command of 0.6, which cannot drop them, and a node of 0.6 does not get them', async () => {
      const protect = 'protect set shop --keys shop/**';
      const fixed = `${protect} --stages 1 --min-bake 1s`;
      const old = await Service.in(await startNode('0.6'));
      expect((await old.run('0.7', fixed).ended).stderr).toContain('UPGRADE_FIRST');

      const region = await startNode('0.7');
      const service = await Service.in(region);
      const instances = [await service.binding('0.6')];
      await expect.poll(async () => (await region.nodes[0]?.status())?.upgrade?.state, patience).toBe('finalized');
      await outputOf(service.run('0.7', fixed));
      expect((await service.run('0.6', protect).ended).stderr).toContain('would drop');
      expect(await service.apply('0.6', '2', '100%').ended).toMatchObject({
        stderr: expect.stringContaining('stages that begin with 1 (not 100%)'),
      });
      expect(await jsonOf(service.apply('0.6', '3', '1'))).toMatchObject({ rollout: { state: 'promoted' } });
      await expectLoads(instances, ['1', '3']);
    });
  },
);
