import { tests, type PlantedBug } from './lib/bug.ts';

const journal = 'packages/storage-lmdb/src/journal';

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
    bench: tests(`${journal}/crashes.test.ts`),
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
    bench: tests(`${journal}/crashes.test.ts`),
  },
  {
    name: 'journal-rot-passes-for-a-crash',
    what: 'Whatever is broken in the journal is taken for its torn end, and all behind it is dropped.',
    edits: [{ file: `${journal}/format.ts`, find: '      checkOpenEnd(content, at, name);\n', replace: '' }],
    bench: tests(`${journal}/damage.system.test.ts`),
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
    bench: tests(`${journal}/carry-over.system.test.ts`),
  },
  {
    name: 'durable-batch-hides-later-write',
    what: 'When a batch is durable its keys leave the memory, also those that were written again since.',
    edits: [
      {
        file: 'packages/replica/src/store/staged-store.ts',
        find: 'if (!staged.isOvertaken) this.#overlay.delete(staged.key);',
        replace: 'this.#overlay.delete(staged.key);',
      },
    ],
    bench: tests('packages/replica/src/store/staged-store.test.ts'),
  },
];
