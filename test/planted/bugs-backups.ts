import { test, type PlantedBug } from './lib/bug.ts';

const cli = 'packages/apps/cli/src';
const tests = `${cli}/backup/expiry.test.ts`;

/** Restores that mishandle deadlines (I34). */
export const backupBugs: readonly PlantedBug[] = [
  {
    name: 'restore-writes-expired-keys',
    what: 'A restore writes values whose deadline has passed.',
    edits: [
      {
        file: `${cli}/backup/restore.ts`,
        find: 'clock.hasPassed(expiresAtMs)',
        replace: 'clock.hasPassed(expiresAtMs && Infinity)',
      },
    ],
    caughtBy: test(tests, 'a restore with %o skips and counts the values whose deadline has passed'),
  },
  {
    name: 'restore-makes-keys-permanent',
    what: 'A restore writes values without their deadlines.',
    edits: [{ file: `${cli}/cluster/deadline-writes.ts`, find: '{ ...options, expiresAtMs }', replace: 'options' }],
    caughtBy: test(tests, 'a restore with %o gives every value its saved deadline'),
  },
  {
    name: 'rewind-keeps-hidden-values',
    what: 'A rewind leaves hidden values, which an extension can bring back.',
    edits: [{ file: `${cli}/backup/restore.ts`, find: 'withExpired: true', replace: 'withExpired: false' }],
    caughtBy: test(tests, 'a rewind removes hidden values, and keys whose saved value has expired'),
  },
];
