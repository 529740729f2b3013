import { test, type PlantedBug } from './lib/bug.ts';

const journal = 'packages/store/storage-lmdb/src/journal';

export const storageBugs: readonly PlantedBug[] = [
  {
    name: 'journal-answers-before-sync',
    what: 'A batch is acknowledged while its record is still on the way to the disk.',
    edits: [
      {
        file: `${journal}/journal.ts`,
        find: "await this.#write('batch', this.#count + 1, payload);",
        replace: "void this.#write('batch', this.#count + 1, payload);",
      },
    ],
    caughtBy: test(`${journal}/crashes.test.ts`, 'no acknowledged batch is lost in a crash at any step (seed %i)'),
  },
  {
    name: 'checkpoint-noted-first',
    what: 'The tree says that it has a file of the journal before it has its records.',
    edits: [
      {
        file: `${journal}/journal-storage.ts`,
        find: '      let count = 0;\n',
        replace:
          '      let count = 0;\n      await this.#tree.writeJournalState({ ...this.#journal.state, first: full.file + 1 });\n',
      },
    ],
    caughtBy: test(`${journal}/crashes.test.ts`, 'no acknowledged batch is lost in a crash at any step (seed %i)'),
  },
  {
    name: 'journal-rot-passes-for-a-crash',
    what: 'Whatever is broken in the journal is taken for its torn end, and all behind it is dropped.',
    edits: [{ file: `${journal}/format.ts`, find: '      checkOpenEnd(content, at, name);\n', replace: '' }],
    caughtBy: test(
      `${journal}/format.test.ts`,
      'reports corruption if the last two records are damaged, because a crash can tear only one',
    ),
  },
  {
    name: 'runs-removed-first',
    what: 'The runs of format 7 are removed before what they hold is in its place.',
    edits: [
      {
        file: `${journal}/format-7.ts`,
        find: '  const writes = [...held.keys()]',
        replace: '  await commitGroup(environment, [encodeBatch(removals)]);\n  const writes = [...held.keys()]',
      },
    ],
    caughtBy: test(
      `${journal}/format-7.test.ts`,
      'the runs of format 7 are deleted only in the last transaction, so a crash before it loses none of their changes',
    ),
  },
  {
    name: 'durable-batch-hides-later-write',
    what: 'When a batch is durable its keys leave the memory, also those that were written again since.',
    edits: [
      {
        file: 'packages/store/replica/src/store/staged-store.ts',
        find: 'if (!staged.isOvertaken) this.#overlay.delete(staged.key);',
        replace: 'this.#overlay.delete(staged.key);',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/store/staged-store.test.ts',
      'reads return the last write of each key, and deferred writes reach the disk only with a save (seed %i)',
    ),
  },
];
