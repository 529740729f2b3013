import { test, type PlantedBug } from './lib/bug.ts';

const cli = 'packages/apps/cli/src';

/** Faults in the tools that change a cluster, and that report its health. */
export const operationBugs: readonly PlantedBug[] = [
  {
    name: 'stream-without-placement',
    what: "A region's stream lands in another datacenter that has more storage.",
    edits: [{ file: 'packages/store/link-nats/src/log/stream.ts', find: ', ...placementOf(api)', replace: '' }],
    caughtBy: test(
      'packages/store/link-nats/src/log/stream.test.ts',
      'a stream that is created through the server %j has the placement %j',
    ),
  },
  {
    name: 'added-node-creates-region',
    what: 'A node that cluster init adds to a region gets bootstrap instead of join.',
    edits: [{ file: `${cli}/commands/cluster/plan.ts`, find: 'joins: earlier.length > 0', replace: 'joins: false' }],
    caughtBy: test(
      `${cli}/commands/cluster/plan.test.ts`,
      'a node that is added to a region joins it, and the nodes of an added region create theirs',
    ),
  },
  {
    name: 'follower-link-ignored',
    what: 'A region counts as healthy although its followers have no link.',
    edits: [
      {
        file: 'packages/apps/diagnosis/src/map.ts',
        find: '!(lacks(a, b) || lacks(b, a))',
        replace: '!lacks(a, a) || true',
      },
    ],
    caughtBy: test(
      'packages/apps/console/src/model/map.test.ts',
      'a region whose two followers have no link is not healthy, and tolerates no failure',
    ),
  },
  {
    name: 'halted-node-calls-regions-down',
    what: 'A write on a halted node warns that the healthy regions are down.',
    edits: [{ file: `${cli}/shared/invocation/direct-write.ts`, find: '!seesOtherRegions(own)', replace: 'false' }],
    caughtBy: test(
      `${cli}/shared/invocation/direct-write.test.ts`,
      'a local write on a node that %s does not call the other regions down',
    ),
  },
];
