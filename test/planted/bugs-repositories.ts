import { plan, type PlantedBug } from './lib/bug.ts';

const controller = 'packages/delivery/delivery/src/rollout';

/** Pipelines that go ahead when they should stop (I30). */
export const repositoryBugs: readonly PlantedBug[] = [
  {
    name: 'apply-expects-no-instance',
    what: 'A change is applied directly while all instances are restarting.',
    edits: [
      {
        file: `${controller}/decisions/headcount.ts`,
        find: 'expected: minInstances ?? Number(isSeen)',
        replace: 'expected: minInstances ?? 0',
      },
    ],
    caughtBy: plan('repositories-5415'),
  },
  {
    name: 'apply-ignores-unreachable-region',
    what: 'A change is applied directly while its instances are registered in a partitioned region.',
    edits: [
      {
        file: `${controller}/starting/admission.ts`,
        find: 'if (unreachable.length > 0 && expected > 0 && !isAffected && !settings.hold)',
        replace: 'if (unreachable.length < 0)',
      },
    ],
    caughtBy: plan('repositories-27668'),
  },
  {
    name: 'apply-forgets-verdict',
    what: 'The next commit rolls out a change again that an operator has aborted.',
    edits: [
      {
        file: `${controller}/starting/verdicts.ts`,
        find: 'if (verdict === undefined || retry === true) return;',
        replace: 'if (verdict === undefined || retry !== null) return;',
      },
    ],
    caughtBy: plan('repositories-5415'),
  },
];
