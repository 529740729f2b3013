import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { whyNoBuilds } from '../../support/harness/builds.ts';
import { startCli } from '../../support/harness/cli.ts';
import { outputOf } from '../../support/harness/program.ts';
import type { Region } from '../../support/harness/region.ts';
import { binsOf, earlierVersions, expectLoads, jsonOf, patience, Service, startNode, type Version } from './service.ts';

// Skipped where the releases cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds(...earlierVersions) !== null)(
  'under protections and freezes (skipped without the git history)',
  () => {
    test('a rollout of 0.5 passes if it lasts long enough and otherwise stays open, and 0.5 reads an abort for a freeze', async () => {
      const region = await startNode('0.8');
      const service = await Service.in(region);
      const instances = [await service.binding('0.5')];
      const protect = (time: string): Promise<string> =>
        outputOf(service.run('0.8', `protect set shop --keys shop/** --min-rollout ${time}`));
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

      const controller = service.apply('0.8', '4', '100% --gate');
      await service.atGate(controller);
      await outputOf(service.run('0.8', 'freeze set launch --keys shop/** --until 1h'));
      expect(await controller.ended).toMatchObject({ code: 2, stdout: expect.stringContaining('"reason":"frozen"') });
      expect((await service.status('0.5')).summaries[0]).toMatchObject({ state: 'aborted', reason: 'frozen' });
      expect(await outputOf(service.run('0.5', 'rollout status shop/'))).toContain('launch');
      await expectLoads(instances, ['1', '2', '3', '4', '3']);
    });
  },
);

// Skipped where the release cannot be built, as in a shallow clone.
test.skipIf(whyNoBuilds('0.6') !== null)(
  'a command of 0.6 must obey fixed stages, and cannot drop them (skipped without the git history)',
  async () => {
    const binOf = await binsOf(['0.6', '0.8']);
    const run = (version: Version, region: Region, line: string) =>
      startCli(line.split(' '), {
        bin: binOf(version),
        cwd: region.folder,
        env: { SKERRY_ENDPOINTS: region.nodes[0]?.clientUrl ?? '' },
      }).ended;
    const protect = 'protect set shop --keys shop/**';
    const fixed = `${protect} --stages 1 --min-bake 1s`;
    const region = await startNode('0.8');
    await expect.poll(async () => (await region.nodes[0]?.status())?.upgrade?.state, patience).toBe('finalized');
    expect(await run('0.8', region, fixed)).toMatchObject({ code: 0 });
    expect((await run('0.6', region, protect)).stderr).toContain('would drop');
    mkdirSync(join(region.folder, 'config'));
    writeFileSync(join(region.folder, 'config', 'app'), '1');
    const apply = (stages: string) => run('0.6', region, `apply config --prefix shop/ --stages ${stages}`);
    expect(await apply('100%')).toMatchObject({ code: 2, stderr: expect.stringContaining('begin with 1 (not 100%)') });
    expect(await apply('1')).toMatchObject({ code: 0 });
  },
);

// Skipped where the release cannot be built, as in a shallow clone.
test.skipIf(whyNoBuilds('0.7') !== null)(
  'the tools of 0.7 obey a global protection, and neither mistake it for another rule nor drop it silently (skipped without the git history)',
  async () => {
    const binOf = await binsOf(['0.7', '0.8']);
    const [region, empty] = [await startNode('0.8'), await startNode('0.8')];
    const run = (version: Version, line: string, at: Region = region) =>
      startCli(line.split(' '), {
        bin: binOf(version),
        cwd: region.folder,
        env: { SKERRY_ENDPOINTS: at.nodes[0]?.clientUrl ?? '' },
      }).ended;
    for (const { nodes } of [region, empty])
      await expect.poll(async () => (await nodes[0]?.status())?.upgrade?.state, patience).toBe('finalized');
    const db = await region.client();
    await db.set('name/ana', '1');
    const rule = { kind: 'global', name: 'names', keys: ['name/**'], except: [], message: null } as const;
    await db.setChangeRule(rule);

    expect(await run('0.7', 'protect ls -o json')).toMatchObject({ code: 0, stdout: '[]\n' });
    expect(await run('0.7', 'changes name/ --since 1h')).toMatchObject({ code: 0, stderr: '' });
    const refused = { code: 2, stderr: expect.stringMatching(/PROTECTED.*regions: 'global'/) };
    expect(await run('0.7', 'kv set name/ana 2')).toMatchObject(refused);
    mkdirSync(join(region.folder, 'config'));
    writeFileSync(join(region.folder, 'config', 'bo'), '1');
    for (const flags of ['', ' --stages 1 --hold'])
      expect(await run('0.7', `apply config --prefix name/${flags}`)).toMatchObject(refused);
    for (const line of ['kv set name/ana 2 --bypass test', 'protect set names --keys other/**', 'protect rm names'])
      expect(await run('0.7', line), line).toMatchObject({ code: 0 });
    expect(await run('0.7', 'protect rm names')).toMatchObject({ code: 2 });
    expect(await db.changeRules()).toEqual([rule]);

    expect(await run('0.7', 'backup save names.jsonl')).toMatchObject({ code: 0 });
    const restore = 'backup restore names.jsonl --mode merge';
    const warning = expect.stringContaining('the global names was not restored');
    expect(await run('0.7', restore, empty)).toMatchObject({ code: 4, stderr: warning });
    expect(await run('0.8', restore, empty)).toMatchObject({ code: 0 });
    const restored = await empty.client();
    expect([(await restored.get('name/ana')).value, await restored.changeRules()]).toEqual(['2', [rule]]);
  },
);

// Skipped where the release cannot be built, as in a shallow clone.
test.skipIf(whyNoBuilds('0.7') !== null)(
  'a global protection at a node of 0.7 asks for the upgrade (skipped without the git history)',
  async () => {
    const endpoint = (await startNode('0.7')).nodes[0]?.clientUrl ?? '';
    const { stderr } = await startCli('protect set names --keys name/** --global'.split(' '), {
      env: { SKERRY_ENDPOINTS: endpoint },
    }).ended;
    expect(stderr).toMatch(/UPGRADE_FIRST.*cluster version 0\.8/);
  },
);
