import { describe, expect, test } from 'vitest';
import { whyNoBuilds } from '../../support/harness/builds.ts';
import { outputOf } from '../../support/harness/program.ts';
import { earlierVersions, expectLoads, jsonOf, patience, Service, startNode, versions } from './service.ts';

/** `finalized-upgrade` has a controller of 0.7 on nodes of this version. */
const pairs = [
  { nodes: '0.8', first: '0.4', second: '0.8' },
  { nodes: '0.8', first: '0.8', second: '0.4' },
  { nodes: '0.8', first: '0.6', second: '0.7' },
  { nodes: '0.7', first: '0.8', second: '0.5' },
] as const;
const names = ['agent', 'binding'].flatMap((kind) => versions.map((version) => `${kind}-${version}`));

// Skipped where the releases cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds(...earlierVersions) !== null)(
  'a rollout to instances of every release (skipped without the git history)',
  () => {
    test.each(pairs)(
      'on nodes of $nodes is started or undone by $first, and resumed, promoted or aborted by $second',
      async (pair) => {
        const { first, second } = pair;
        const service = await Service.in(await startNode(pair.nodes));
        const fleet = await service.mixedFleet();
        const killed = service.apply(first, '2', '1,50%,100% --gate');
        service.openGate(1);
        await service.atGate(killed, 2);
        await killed.kill();
        expect(fleet.map(({ loads }) => loads().join()).toSorted()).toEqual(
          ['1', '1,2'].flatMap((loads) => versions.map(() => loads)),
        );
        for (const stage of [2, 3]) service.openGate(stage);
        expect(await jsonOf(service.rollout(second, 'resume --gate'))).toMatchObject({
          state: 'promoted',
          selected: 10,
          unselected: 0,
          untested: [],
          ...(second === '0.8' && { healthy: 10, unconfirmed: ['agent-0.4', 'binding-0.4'], unchecked: [] }),
        });
        await service.settled();
        await expectLoads(fleet, ['1', '2']);

        expect(await jsonOf(service.apply(first, '3', '100% --hold'))).toMatchObject({ rollout: { state: 'held' } });
        expect(await jsonOf(service.rollout(second, 'promote'))).toMatchObject({ state: 'promoted', selected: 10 });
        await service.settled();
        await expectLoads(fleet, ['1', '2', '3']);

        expect(await jsonOf(service.rollout(first, 'undo'))).toMatchObject({ keys: ['shop/default/app'] });
        await service.settled();
        await expectLoads(fleet, ['1', '2', '3', '2']);

        await outputOf(service.apply(first, '4', '100% --hold'));
        const aborted = await jsonOf<{ returned: string[] }>(service.rollout(second, 'abort'));
        expect(aborted).toMatchObject({ state: 'aborted', selected: 10 });
        // The command of 0.4 waits only 2 s for the instances.
        if (second !== '0.4') expect(aborted.returned).toEqual(names);
        await expectLoads(fleet, ['1', '2', '3', '2', '4', '2']);
        for (const version of versions) {
          const { summaries } = await service.status(version);
          expect(summaries.map(({ state }) => state)).toEqual(['aborted', 'undone', 'promoted']);
        }
      },
    );

    test.each(pairs.filter(({ first, second }) => first === '0.4' || second === '0.4'))(
      'that $first left open is reverted on the later instances when an instance of 0.4 fails',
      async (pair) => {
        const service = await Service.in(await startNode(pair.nodes));
        let isBroken = false;
        const instances = await Promise.all([
          service.binding('0.4', { isHealthy: (app) => !(isBroken && app === '2') }),
          service.binding('0.5'),
          service.binding('0.6'),
          service.binding('0.7'),
          service.binding('0.8'),
          service.agent('0.8'),
        ]);
        await outputOf(service.apply(pair.first, '2', '100% --hold'));
        await expectLoads(instances, ['1', '2']);
        // No controller is running.
        isBroken = true;
        await expectLoads(instances, ['1', '2', '1']);
        expect((await service.status('0.8')).summaries).toMatchObject([
          { abort: null, failure: { name: 'binding-0.4' } },
        ]);
        expect(await service.rollout(pair.second, 'promote').ended).toMatchObject({
          code: 2,
          stderr: expect.stringContaining('binding-0.4 failed'),
        });

        // The next apply makes way for itself.
        await outputOf(service.apply('0.8', '3'));
        await expectLoads(instances, ['1', '2', '1', '3']);
      },
    );

    test('is not reported as lacking a controller if its last controller was of version 0.4', async () => {
      const region = await startNode('0.8');
      const abandon = async (name: string, [starter, ...resumers]: readonly ('0.4' | '0.8')[]): Promise<Service> => {
        const service = await Service.in(region, name);
        await service.binding('0.8');
        const steps = [
          () => service.apply(starter ?? '0.8', '2', '100% --gate'),
          ...resumers.map((version) => () => service.rollout(version, 'resume --gate')),
        ];
        for (const step of steps) {
          const controller = step();
          await service.atGate(controller);
          await controller.kill();
        }
        return service;
      };
      const legacy = await Promise.all([abandon('started', ['0.4']), abandon('resumed', ['0.8', '0.4'])]);
      // These heartbeats stop later, so the others have expired when these have.
      const current = await Promise.all([abandon('new', ['0.8']), abandon('taken-back', ['0.8', '0.4', '0.8'])]);
      const isUnattended = async (service: Service): Promise<unknown> => (await service.status('0.8')).open?.unattended;
      for (const service of current)
        await expect.poll(() => isUnattended(service), { ...patience, interval: 1_000 }).toBe(true);
      for (const service of legacy) {
        expect(await isUnattended(service)).toBe(false);
        const { code, stderr } = await service.apply('0.8', '3').ended;
        expect([code, stderr]).toEqual([2, expect.stringMatching(/^(?!.*unattended).*is open/s)]);
      }
    });

    test.each(['0.7', '0.8'] as const)(
      'on nodes of %s is promoted or aborted by 0.5, while agents of 0.6 to 0.8 share a budget and restart their commands one at a time',
      async (nodes) => {
        const service = await Service.in(await startNode(nodes));
        const fleet = await Promise.all(
          (['0.6', '0.7', '0.8'] as const).map((version, at) => service.supervisor(version, `web-${at + 1}`)),
        );
        expect(await jsonOf(service.apply('0.5', '2', '1,100%'))).toMatchObject({
          rollout: { state: 'promoted', selected: 3, healthy: 3 },
        });
        await service.settled();
        await expectLoads(fleet, ['1', '2']);

        await outputOf(service.apply('0.5', '3', '100% --hold'));
        // The cleanup of 0.5 runs while instances still queue for their return.
        expect(await jsonOf(service.rollout('0.5', 'abort'))).toMatchObject({ state: 'aborted', selected: 3 });
        await service.settled();
        await expectLoads(fleet, ['1', '2', '3', '2']);
        expect(service.lines('outages').join(' ')).toBe(`up up up${' down up'.repeat(9)}`);
      },
    );

    test('has a status that marks the instances of 0.4', async () => {
      const service = await Service.in(await startNode('0.8'));
      await service.mixedFleet();
      const { regions } = await service.status('0.8');
      const instances = regions.flatMap(({ groups }) => groups.flatMap((group) => group.instances));
      expect(Object.fromEntries(instances.map(({ name, hasCheck }) => [name, hasCheck]))).toEqual({
        'agent-0.4': null,
        'agent-0.5': true,
        'agent-0.6': true,
        'agent-0.7': true,
        'agent-0.8': true,
        'binding-0.4': null,
        'binding-0.5': true,
        'binding-0.6': true,
        'binding-0.7': true,
        'binding-0.8': true,
      });
      const text = await outputOf(service.run('0.8', 'rollout status shop/'));
      const [, marked = ''] = /^Running 0\.4, .*: (.*)$/m.exec(text) ?? [];
      expect(marked.split(', ').toSorted()).toEqual(['agent-0.4', 'binding-0.4']);
    });
  },
);
