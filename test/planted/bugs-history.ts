import { plan, test, type PlantedBug } from './lib/bug.ts';

const directory = 'packages/store/replica/src/state';
const trimmingTests = 'packages/store/replica/src/scenes/history/trimming.test.ts';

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
    caughtBy: plan('history+keys-43710260'),
  },
  {
    name: 'history-purge-stays-home',
    what: 'A purge does not reach other regions.',
    edits: [
      {
        file: `${directory}/history/commands.ts`,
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
    caughtBy: plan('history+keys-98757747'),
  },
  {
    name: 'history-trims-late',
    what: 'The history is trimmed only to twice its size limit.',
    edits: [
      {
        file: `${directory}/history/trimming.ts`,
        find: 'bytesMax - bytesMax / sweepSpeed : bytesMax;',
        replace: '2 * bytesMax : 2 * bytesMax;',
      },
    ],
    caughtBy: test(trimmingTests, 'keeps a quiet key when its budget is lowered, and when its partition splits'),
  },
  {
    name: 'history-trims-all-keys-alike',
    what: 'Busy prefixes shorten the history of all other keys.',
    edits: [
      {
        file: `${directory}/history/samples.ts`,
        find: 'if (2 * sampledBytes <= this.#meta.bytes)',
        replace: 'if (sampledBytes >= 0)',
      },
    ],
    caughtBy: test(
      trimmingTests,
      'keeps every change of the configuration during a week of sessions and leased keys, and its prefix can be rolled back',
    ),
  },
  {
    name: 'history-reads-below-floor',
    what: 'A read of a prefix that reaches below its floor shows the oldest state that is kept, instead of failing.',
    edits: [
      {
        file: 'packages/store/replica/src/history/history-queries.ts',
        find: 'const isKept = oldest !== null && oldest.modRevision <= requested;',
        replace: 'const isKept = prefix || (oldest !== null && oldest.modRevision <= requested);',
      },
    ],
    caughtBy: plan('history+keys-3'),
  },
  {
    name: 'history-hides-floors-from-front-ends',
    what: 'The header ignores the floors of prefixes, so the front ends read revisions that some keys have lost.',
    edits: [
      {
        file: `${directory}/history/floors.ts`,
        find: 'if (floor.oldestRevision > oldestRevision) {',
        replace: "if (prefix === '' && floor.oldestRevision > oldestRevision) {",
      },
    ],
    caughtBy: plan('front-ends-50181100'),
  },
  {
    name: 'history-merges-to-lower-floor',
    what: 'When the table of floors overflows, the merged prefixes forget that they were trimmed.',
    edits: [
      {
        file: `${directory}/history/floors.ts`,
        find: '...this.of(common, true)',
        replace: '...this.of(common, false)',
      },
    ],
    caughtBy: test(trimmingTests, 'merges the floors of too many prefixes into their common prefix'),
  },
  {
    name: 'history-indexes-without-value',
    what: 'An indexed renewal omits its value too, so a read that begins there shows a later value.',
    edits: [{ file: `${directory}/history/history.ts`, find: '!isIndexed(change) &&', replace: '' }],
    caughtBy: test(trimmingTests, 'is recorded without its value, and every read shows that value'),
  },
  {
    name: 'purged-value-enters-ledger',
    what: 'A purged value that arrives after its purge is stored in the conflict ledger.',
    edits: [
      {
        file: 'packages/store/replica/src/state/values/conflict-recorder.ts',
        find: 'this.#purges.hides(record.key, record.loserStamp) &&',
        replace: "this.#purges.hides('', record.loserStamp) &&",
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/history/regions.test.ts',
      'erases the earlier losers of its key in all regions by %s, also those that arrive later',
    ),
  },
  {
    name: 'split-leaves-conflicts',
    what: 'A split leaves the conflicts of moved keys in the old partition, where no purge reaches them.',
    edits: [
      {
        file: 'packages/store/replica/src/state/splits/split-copy.ts',
        find: 'const movedCount = this.#moveConflicts();',
        replace: 'const movedCount = 0;',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/history/regions.test.ts',
      'erases the losers from before a split, and the remaining records still expire',
    ),
  },
];
