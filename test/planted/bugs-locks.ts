import { test, type PlantedBug } from './lib/bug.ts';

const replica = 'packages/store/replica/src';
const locks = `${replica}/global/locks.test.ts`;
const applications = 'test/integration/global/one-winner.test.ts';

/** Bugs that break I20. */
export const lockBugs: readonly PlantedBug[] = [
  {
    name: 'eviction-frees-votes',
    what: 'An eviction deletes the votes of the evicted region, which still counts as a voter.',
    edits: [
      {
        file: 'packages/store/replica/src/leases/lost-leases.ts',
        find: 'lockVoteKey.test(key) ? null',
        replace: "lockVoteKey.test('') ? null",
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/leases.test.ts',
      'I20: stays after the eviction if it is a vote for a global lock',
    ),
  },
  {
    name: 'lock-freed-by-blind-write',
    what: 'A lock can be acquired while its record exists, if an ordinary write has deleted its value.',
    edits: [
      {
        file: `${replica}/global/batch.ts`,
        find: ' && current === null && lock === null)',
        replace: ' && current === null)',
      },
    ],
    caughtBy: test(locks, 'is taken from its holder, but not freed, if a cut-off region %s'),
  },
  {
    name: 'lock-renewed-without-value',
    what: 'A renewal succeeds although an ordinary write has replaced the value.',
    edits: [
      {
        file: `${replica}/global/batch.ts`,
        find: 'isOwn && current !== null && equalStamps(valueStamp(current), lock.token);',
        replace: 'isOwn;',
      },
    ],
    caughtBy: test(locks, 'is taken from its holder, but not freed, if a cut-off region %s'),
  },
  {
    name: 'lock-deletion-ignores-renewal',
    what: 'The deletion of an expired lock also ends one that has been renewed since.',
    edits: [
      {
        file: `${replica}/global/batch.ts`,
        find: 'lock !== null && equalStamps(lock.renewal, request.renewal)',
        replace: 'lock !== null',
      },
    ],
    caughtBy: test(locks, 'survives a deletion in the batch of its renewal'),
  },
  {
    name: 'lock-end-deletes-other-value',
    what: 'The end of a lock deletes a value that has replaced its own.',
    edits: [
      {
        file: `${replica}/global/batch.ts`,
        find: 'equalStamps(valueStamp(stored), token)',
        replace: '!equalStamps(stampZero, token)',
      },
    ],
    caughtBy: test(locks, 'leaves a value that has replaced its own when it ends'),
  },
  {
    name: 'lock-forgotten-by-new-leader',
    what: 'A new leader does not time the locks that it finds.',
    edits: [
      {
        file: `${replica}/global/lock-expiry.ts`,
        find: 'for (const key of found)',
        replace: 'for (const key of found.slice(0, 0))',
      },
    ],
    caughtBy: test(locks, 'lasts a whole TTL after %s, and then ends'),
  },
  {
    name: 'lock-beside-old-votes',
    what: 'A new lock does not wait for the end of the votes of 0.8.',
    edits: [{ file: `${replica}/global/admission.ts`, find: ' || view.hasEndedVotes;', replace: ' || true;' }],
    caughtBy: test(locks, 'allows the votes of the old lock until it is finalized, and the new lock one TTL later'),
  },
  {
    name: 'lock-outlives-its-ttl',
    what: 'A holder counts more than the TTL.',
    edits: [
      { file: `packages/store/recipes/src/global-hold.ts`, find: '(1 - driftShare)', replace: '(3 - driftShare)' },
    ],
    caughtBy: test(applications, 'is lost by a cut-off holder before the next one gets it, with a higher token'),
  },
];
