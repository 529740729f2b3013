import { test, type PlantedBug } from './lib/bug.ts';

const cli = 'packages/apps/cli/src';
const restoreTests = 'packages/store/replica/src/scenes/restore.test.ts';
const tests = `${cli}/commands/backup/expiry.test.ts`;

/** Restores that mishandle deadlines (I34) and merged values (I33). */
export const backupBugs: readonly PlantedBug[] = [
  {
    name: 'restore-writes-expired-keys',
    what: 'A restore writes values whose deadline has passed.',
    edits: [
      {
        file: `${cli}/commands/backup/restore.ts`,
        find: 'clock.hasPassed(expiresAtMs)',
        replace: 'clock.hasPassed(expiresAtMs && Infinity)',
      },
    ],
    caughtBy: test(tests, 'a restore with %o skips and counts the values whose deadline has passed'),
  },
  {
    name: 'restore-makes-keys-permanent',
    what: 'A restore writes values without their deadlines.',
    edits: [
      { file: `${cli}/commands/types/deadline-writes.ts`, find: '{ ...options, expiresAtMs }', replace: 'options' },
    ],
    caughtBy: test(tests, 'a restore with %o gives every value its saved deadline'),
  },
  {
    name: 'rewind-keeps-hidden-values',
    what: 'A rewind leaves hidden values, which an extension can bring back.',
    edits: [{ file: `${cli}/commands/backup/restore.ts`, find: 'withExpired: true', replace: 'withExpired: false' }],
    caughtBy: test(tests, 'a rewind removes hidden values, and keys whose saved value has expired'),
  },
  {
    name: 'restore-ignores-missing-parts',
    what: 'The last request of an upload applies the parts that it finds, although one is missing.',
    edits: [
      {
        file: 'packages/store/replica/src/state/backups/uploads.ts',
        find: 'return isComplete ?',
        replace: 'return isComplete || records.length > 0 ?',
      },
    ],
    caughtBy: test(restoreTests, 'an upload that %s writes nothing'),
  },
  {
    name: 'restore-lifts-limits-for-all',
    what: 'A caller that may not operate restores a value beyond the limits.',
    edits: [
      {
        file: 'packages/store/replica/src/writes/to-command.ts',
        find: 'isLimited: limited === true',
        replace: 'isLimited: limited === true && false',
      },
    ],
    caughtBy: test(
      restoreTests,
      'a limited restore that exceeds the %s names the right, and leaves the old value (I14)',
    ),
  },
];
