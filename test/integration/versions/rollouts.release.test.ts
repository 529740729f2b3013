import { describe, expect, test } from 'vitest';
import { previousRelease, thisVersion, whyNoBuilds } from '../../support/harness/builds.ts';
import { outputOf } from '../../support/harness/program.ts';
import { expectLoads, jsonOf, Service, startNode, versions } from './service.ts';

const pairs = [
  { nodes: thisVersion, first: previousRelease, second: thisVersion },
  { nodes: previousRelease, first: thisVersion, second: previousRelease },
] as const;
const names = ['agent', 'binding'].flatMap((kind) => versions.map((version) => `${kind}-${version}`));

// Skipped where the release cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds(previousRelease) !== null)(
  'a rollout to instances of both releases (skipped without the git history)',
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
          selected: 4,
          unselected: 0,
          untested: [],
          healthy: 4,
          unchecked: [],
        });
        await service.settled();
        await expectLoads(fleet, ['1', '2']);

        expect(await jsonOf(service.apply(first, '3', '100% --hold'))).toMatchObject({ rollout: { state: 'held' } });
        expect(await jsonOf(service.rollout(second, 'promote'))).toMatchObject({ state: 'promoted', selected: 4 });
        await service.settled();
        await expectLoads(fleet, ['1', '2', '3']);

        expect(await jsonOf(service.rollout(first, 'undo'))).toMatchObject({ keys: ['shop/default/app'] });
        await service.settled();
        await expectLoads(fleet, ['1', '2', '3', '2']);

        await outputOf(service.apply(first, '4', '100% --hold'));
        const aborted = await jsonOf<{ returned: string[] }>(service.rollout(second, 'abort'));
        expect(aborted).toMatchObject({ state: 'aborted', selected: 4 });
        expect(aborted.returned).toEqual(names);
        await expectLoads(fleet, ['1', '2', '3', '2', '4', '2']);
        for (const version of versions) {
          const { summaries } = await service.status(version);
          expect(summaries.map(({ state }) => state)).toEqual(['aborted', 'undone', 'promoted']);
        }
      },
    );

    test.each(pairs)(
      'that $first left open is reverted on the instances of $second when an instance of $first fails',
      async (pair) => {
        const service = await Service.in(await startNode(pair.nodes));
        let isBroken = false;
        const instances = await Promise.all([
          service.binding(pair.first, { isHealthy: (app) => !(isBroken && app === '2') }),
          service.binding(pair.second),
          service.agent(pair.second),
        ]);
        await outputOf(service.apply(pair.first, '2', '100% --hold'));
        await expectLoads(instances, ['1', '2']);
        // No controller is running.
        isBroken = true;
        await expectLoads(instances, ['1', '2', '1']);
        expect((await service.status(pair.second)).summaries).toMatchObject([
          { abort: null, failure: { name: `binding-${pair.first}` } },
        ]);
        expect(await service.rollout(pair.second, 'promote').ended).toMatchObject({
          code: 2,
          stderr: expect.stringContaining(`binding-${pair.first} failed`),
        });

        // The next apply makes way for itself.
        await outputOf(service.apply(pair.second, '3'));
        await expectLoads(instances, ['1', '2', '1', '3']);
      },
    );

    test.each(pairs)(
      'on nodes of $nodes is promoted or aborted by $first, while agents of both releases share a budget and restart their commands one at a time',
      async ({ nodes, first, second }) => {
        const service = await Service.in(await startNode(nodes));
        const fleet = await Promise.all(
          [first, second, first].map((version, at) => service.supervisor(version, `web-${at + 1}`)),
        );
        expect(await jsonOf(service.apply(first, '2', '1,100%'))).toMatchObject({
          rollout: { state: 'promoted', selected: 3, healthy: 3 },
        });
        await service.settled();
        await expectLoads(fleet, ['1', '2']);

        await outputOf(service.apply(first, '3', '100% --hold'));
        expect(await jsonOf(service.rollout(first, 'abort'))).toMatchObject({ state: 'aborted', selected: 3 });
        await service.settled();
        await expectLoads(fleet, ['1', '2', '3', '2']);
        expect(service.lines('outages').join(' ')).toBe(`up up up${' down up'.repeat(9)}`);
      },
    );
  },
);
