import { describe, expect, test } from 'vitest';
import { outputOf } from '../../compat/lib/programs.ts';
import { whyNoBuilds } from '../../faults/lib/builds.ts';
import { expectLoads, jsonOf, otherThan, patience, Service, startNode, versions } from './service.ts';

const pairs = versions.flatMap((nodes) => versions.map((first) => ({ nodes, first, second: otherThan(first) })));

// Skipped where 0.4 cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds('0.4') !== null)(
  'a rollout to instances of 0.4 and 0.5 (skipped without the git history)',
  () => {
    test.each(pairs)(
      'on nodes of $nodes is promoted by a controller of $first, and undone by $second',
      async (pair) => {
        const service = await Service.in(await startNode(pair.nodes));
        const fleet = await service.mixedFleet();
        const marks = pair.first === '0.5' && { healthy: 4, unconfirmed: ['agent-0.4', 'binding-0.4'], unchecked: [] };
        expect(await jsonOf(service.apply(pair.first, '2', '1,50%,100%'))).toMatchObject({
          rollout: { state: 'promoted', selected: 4, unselected: 0, untested: [], ...marks },
        });
        await expectLoads(fleet, ['1', '2']);

        expect(await jsonOf(service.rollout(pair.second, 'undo'))).toMatchObject({ keys: ['shop/default/app'] });
        await expectLoads(fleet, ['1', '2', '1']);
        for (const version of versions)
          expect((await service.status(version)).summaries).toMatchObject([{ state: 'undone' }]);
      },
    );

    test.each(pairs)(
      'on nodes of $nodes is started by $first, and resumed, promoted or aborted by $second',
      async (pair) => {
        const { first, second } = pair;
        const service = await Service.in(await startNode(pair.nodes));
        const fleet = await service.mixedFleet();
        const killed = service.apply(first, '2', '1,50%,100% --gate');
        service.openGate(1);
        await service.atGate(killed, 2);
        await killed.kill();
        expect(fleet.map(({ loads }) => loads().join()).toSorted()).toEqual(['1', '1', '1,2', '1,2']);
        for (const stage of [2, 3]) service.openGate(stage);
        expect(await jsonOf(service.rollout(second, 'resume --gate'))).toMatchObject({
          state: 'promoted',
          selected: 4,
        });
        await service.settled();
        await expectLoads(fleet, ['1', '2']);

        expect(await jsonOf(service.apply(first, '3', '100% --hold'))).toMatchObject({ rollout: { state: 'held' } });
        expect(await jsonOf(service.rollout(second, 'promote'))).toMatchObject({ state: 'promoted', selected: 4 });
        await service.settled();
        await expectLoads(fleet, ['1', '2', '3']);

        await outputOf(service.apply(first, '4', '100% --hold'));
        const aborted = await jsonOf<{ returned: string[] }>(service.rollout(second, 'abort'));
        expect(aborted).toMatchObject({ state: 'aborted', selected: 4 });
        // The command of 0.4 waits only 2 s for the instances.
        if (second === '0.5')
          expect(aborted.returned).toEqual(['agent-0.4', 'agent-0.5', 'binding-0.4', 'binding-0.5']);
        await expectLoads(fleet, ['1', '2', '3', '4', '3']);
        for (const version of versions) {
          const { summaries } = await service.status(version);
          expect(summaries.map(({ state }) => state)).toEqual(['aborted', 'promoted', 'promoted']);
        }
      },
    );

    test.each(pairs)(
      'on nodes of $nodes, left open by $first, is reverted on the instances of 0.5 when an instance of 0.4 fails',
      async (pair) => {
        const service = await Service.in(await startNode(pair.nodes));
        let isBroken = false;
        const instances = await Promise.all([
          service.binding('0.4', { isHealthy: (app) => !(isBroken && app === '2') }),
          service.binding('0.5'),
          service.agent('0.5'),
        ]);
        await outputOf(service.apply(pair.first, '2', '100% --hold'));
        await expectLoads(instances, ['1', '2']);
        // No controller is running.
        isBroken = true;
        await expectLoads(instances, ['1', '2', '1']);
        expect((await service.status('0.5')).summaries).toMatchObject([
          { abort: null, failure: { name: 'binding-0.4' } },
        ]);
        expect(await service.rollout(pair.second, 'promote').ended).toMatchObject({
          code: 2,
          stderr: expect.stringContaining('binding-0.4 failed'),
        });

        // The next apply makes way for itself.
        await outputOf(service.apply('0.5', '3'));
        await expectLoads(instances, ['1', '2', '1', '3']);
      },
    );

    test('is not reported as lacking a controller if its last controller was of version 0.4', async () => {
      const region = await startNode('0.5');
      const abandon = async (name: string, [starter, ...resumers]: readonly ('0.4' | '0.5')[]): Promise<Service> => {
        const service = await Service.in(region, name);
        await Promise.all(versions.map((version) => service.binding(version)));
        const steps = [
          () => service.apply(starter ?? '0.5', '2', '100% --gate'),
          ...resumers.map((version) => () => service.rollout(version, 'resume --gate')),
        ];
        for (const step of steps) {
          const controller = step();
          await service.atGate(controller);
          await controller.kill();
        }
        return service;
      };
      const legacy = await Promise.all([abandon('started', ['0.4']), abandon('resumed', ['0.5', '0.4'])]);
      // These heartbeats stop later, so the others have expired when these have.
      const current = await Promise.all([abandon('new', ['0.5']), abandon('taken-back', ['0.5', '0.4', '0.5'])]);
      const isUnattended = async (service: Service): Promise<unknown> => (await service.status('0.5')).open?.unattended;
      for (const service of current)
        await expect.poll(() => isUnattended(service), { ...patience, interval: 1_000 }).toBe(true);
      for (const service of legacy) {
        expect(await isUnattended(service)).toBe(false);
        const { code, stderr } = await service.apply('0.5', '3').ended;
        expect([code, stderr]).toEqual([2, expect.stringMatching(/^(?!.*unattended).*is open/s)]);
      }
    });

    test('has a status that marks the instances of 0.4', async () => {
      const service = await Service.in(await startNode('0.5'));
      await service.mixedFleet();
      const { regions } = await service.status('0.5');
      const instances = regions.flatMap(({ groups }) => groups.flatMap((group) => group.instances));
      expect(Object.fromEntries(instances.map(({ name, hasCheck }) => [name, hasCheck]))).toEqual({
        'agent-0.4': null,
        'agent-0.5': true,
        'binding-0.4': null,
        'binding-0.5': true,
      });
      const text = await outputOf(service.run('0.5', 'rollout status shop/'));
      const [, marked = ''] = /^Running 0\.4, .*: (.*)$/m.exec(text) ?? [];
      expect(marked.split(', ').toSorted()).toEqual(['agent-0.4', 'binding-0.4']);
    });
  },
);
