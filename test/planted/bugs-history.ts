import { plan, test, type PlantedBug } from './lib/bug.ts';

const directory = 'packages/store/replica/src/state';

/** Bugs in the history of registers. */
export const historyBugs: readonly PlantedBug[] = [
  {
    name: 'history-counts-in-memory',
    what: 'Revisions depend on how many changes the process has seen, so a replica that restarts disagrees with the others.',
    edits: [
      {
        file: `${directory}/history/history.ts`,
        find: 'this.meta.revision = change.revision;',
        replace: 'this.meta.revision = change.revision + (this.#seen++ === 5 ? 1 : 0);',
      },
      {
        file: `${directory}/history/history.ts`,
        find: '  #bytesBefore = 0;',
        replace: '  #bytesBefore = 0;\n  #seen = 0;',
      },
    ],
    caughtBy: plan('history+keys-3'),
  },
  {
    name: 'history-omits-a-write',
    what: 'A write is taken for a rewrite of the current value if it follows within 100 ms.',
    edits: [
      {
        file: `${directory}/history/history.ts`,
        find: 'equalStamps(before.stamp, valueVersion(value)) && equalBytes(before.value, bytes)',
        replace:
          '(equalStamps(before.stamp, valueVersion(value)) ? equalBytes(before.value, bytes) : valueVersion(value).wallMs - before.stamp.wallMs < 100)',
      },
    ],
    caughtBy: plan('history+keys-3'),
  },
  {
    name: 'history-reads-one-late',
    what: 'A read at a revision skips the value that this very revision wrote.',
    edits: [
      {
        file: `${directory}/history/reader.ts`,
        find: 'previous.modRevision <= revision) return change;',
        replace: 'previous.modRevision < revision || previous.changeCount === 1) return change;',
      },
    ],
    caughtBy: plan('history+keys-3'),
  },
  {
    name: 'history-author-stays-home',
    what: 'The author of a write does not replicate to other regions.',
    edits: [
      {
        file: `${directory}/values/values.ts`,
        find: 'this.own.endCommand(this.history.note);',
        replace: 'this.own.endCommand(null);',
      },
    ],
    caughtBy: plan('history+keys-3'),
  },
  {
    name: 'history-purge-stays-home',
    what: 'A purge does not reach other regions.',
    edits: [
      {
        file: `${directory}/commands/history.ts`,
        find: 'values.own.purge({ key, below });',
        replace: '',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/history/regions.test.ts',
      'a region with history disabled still relays authors and purges to other regions',
    ),
  },
  {
    name: 'history-keeps-early-chunks',
    what: 'A replica keeps the chunks that reached the disk before the state that counts them, after a restart or from a snapshot.',
    edits: [
      {
        file: `${directory}/history/change-log.ts`,
        find: 'chunkNamePrefix(this.#meta.revision + 1), to',
        replace: 'chunkNamePrefix(2 ** 47), to',
      },
    ],
    caughtBy: plan('history+keys-35330244'),
  },
  {
    name: 'history-trims-late',
    what: 'The history is trimmed only to twice its size limit.',
    edits: [
      {
        file: `${directory}/history/trimming.ts`,
        find: 'meta.bytes > meta.bytesMax ? meta.bytes - meta.bytesMax + slack : 0',
        replace: 'Math.max(0, meta.bytes - 2 * meta.bytesMax + slack)',
      },
    ],
    caughtBy: plan('history+keys-3'),
  },
];
