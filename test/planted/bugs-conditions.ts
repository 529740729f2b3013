import { test, type PlantedBug } from './lib/bug.ts';

const replica = 'packages/store/replica/src';
const guardedWrites = 'packages/verification/testing/src/cluster/guarded-writes.test.ts';

/** Bugs in what a conditional write keeps and guards, and in retries that switch to or from a global call (I39). */
export const conditionBugs: readonly PlantedBug[] = [
  {
    name: 'swap-drops-deadline',
    what: 'A swap that names no deadline makes its value permanent.',
    edits: [
      {
        file: `${replica}/state/values/commands.ts`,
        find: 'added?.keepsDeadline === true ? deadlineOf(current) : givenMs',
        replace: 'givenMs',
      },
    ],
    caughtBy: test(guardedWrites, 'a swap keeps the deadline that the value has at its commit'),
  },
  {
    name: 'guarded-delete-ignores-content',
    what: 'A comparison with a digest checks only the version.',
    edits: [
      {
        file: `${replica}/state/transactions/program/conditions.ts`,
        find: 'return wanted === contentVersionOf(',
        replace: 'return wanted !== plainOnly + contentVersionOf(',
      },
    ],
    caughtBy: test(guardedWrites, 'a version with the content of a %s guards its delete'),
  },
  {
    name: 'global-write-reserves-no-key',
    what: 'A regional retry is applied while the global attempt with its idempotency key is undecided.',
    edits: [
      {
        file: `${replica}/state/global/commands.ts`,
        find: 'if (!reserveIdempotencyKeys(machine, given.fields?.global)) return;',
        replace: '',
      },
    ],
    caughtBy: test(
      `${replica}/global/switching.test.ts`,
      'a regional retry is refused while the global attempt is undecided',
    ),
  },
];
