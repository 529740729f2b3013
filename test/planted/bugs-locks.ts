import { test, type PlantedBug } from './lib/bug.ts';

const replica = 'packages/store/replica/src';
const recipes = 'packages/store/recipes/src';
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
    caughtBy: test(locks, 'ends a whole TTL after the leaders restart, although it is never renewed'),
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
    edits: [{ file: `${recipes}/global-hold.ts`, find: '(1 - driftShare)', replace: '(3 - driftShare)' }],
    caughtBy: test(applications, 'is lost by a cut-off holder before the next one gets it, with a higher token'),
  },
  {
    name: 'lock-renewal-changes-version',
    what: "A renewal writes the lock's key again.",
    edits: [
      {
        file: `${replica}/global/batch.ts`,
        find: 'else if (isHeld) this.#write(lockRecordKey(key), encodeLockRecord(lock), requested);',
        replace: 'else if (isHeld) this.#write(key, value, requested);',
      },
    ],
    caughtBy: test(
      locks,
      'is renewed without a new version, refuses others, and gives a higher token after its release',
    ),
  },
  {
    name: 'lock-released-by-other',
    what: 'A release ends the lock of another holder.',
    edits: [
      {
        file: `${replica}/global/batch.ts`,
        find: 'if (isOwn && value === null)',
        replace: 'if (lock !== null && value === null)',
      },
    ],
    caughtBy: test(
      locks,
      'is renewed without a new version, refuses others, and gives a higher token after its release',
    ),
  },
  {
    name: 'lock-expires-by-wall-clock',
    what: "A leader times a lock from its renewal's timestamp, by the wall clock.",
    edits: [
      {
        file: `${replica}/global/lock-expiry.ts`,
        find: 'nodeContext.now.monoMs + lock.ttlMs;',
        replace: 'nodeContext.now.monoMs + lock.ttlMs + lock.renewal.wallMs - nodeContext.clocks.wallMs();',
      },
    ],
    caughtBy: test(locks, 'ends a whole TTL after the leaders restart, although it is never renewed'),
  },
  {
    name: 'lock-record-in-other-partition',
    what: "A lock's record is placed by its own key.",
    edits: [
      {
        file: 'packages/store/api/src/partition.ts',
        find: 'isLockRecordKey(key) ? key.slice',
        replace: "isLockRecordKey('') ? key.slice",
      },
    ],
    caughtBy: test(locks, 'keeps its record in the partition of its key through a split'),
  },
  {
    name: 'lock-token-below-old-token',
    what: 'A token follows only the clock of its own partition, and so can be below one of 0.8.',
    edits: [
      {
        file: `${replica}/global/call.ts`,
        find: 'continuesLock(operation) ? [] :',
        replace: "continuesLock(operation) || this.key !== '' ? [] :",
      },
    ],
    caughtBy: test(locks, 'gets a token above the versions in all partitions, from which the tokens of 0.8 came'),
  },
  {
    name: 'old-votes-after-finalization',
    what: 'A finalized region still confirms the votes of 0.8.',
    edits: [
      {
        file: `${replica}/regions/voters/voting-regions.ts`,
        find: 'header.clusterVersion, 9);',
        replace: 'header.clusterVersion, 10);',
      },
    ],
    caughtBy: test(locks, 'allows the votes of the old lock until it is finalized, and the new lock one TTL later'),
  },
  {
    name: 'lock-counted-from-response',
    what: 'A holder counts the TTL from the response to its renewal.',
    edits: [
      {
        file: `${recipes}/global-hold.ts`,
        find: '> 0) this.#extend(sentMs);',
        replace: '> 0) this.#extend(this.#db.runtime.nowMs());',
      },
    ],
    caughtBy: test(applications, 'is lost before the next holder gets it, if the last renewal responds %i ms late'),
  },
  {
    name: 'slow-acquire-not-renewed',
    what: 'An acquire that has waited for long returns a hold that is about to end.',
    edits: [{ file: `${recipes}/global.ts`, find: '< options.lockTtlMs / 2;', replace: '< options.lockTtlMs;' }],
    caughtBy: test(applications, 'is renewed before it is returned, if its acquire has taken most of the TTL'),
  },
];
