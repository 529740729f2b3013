import { test, type PlantedBug } from './lib/bug.ts';

const folder = 'packages/verification/checkers/src/models/merge';
const scenes = `${folder}/scenes.test.ts`;
const worlds = `${folder}/worlds.test.ts`;

/** Mistakes in the merge rule, as its model has it. */
export const mergeBugs: readonly PlantedBug[] = [
  {
    name: 'merge-what-goes-leaves-no-name',
    what: 'A record that goes takes its name along: whoever still has it brings it back.',
    edits: [{ file: `${folder}/join.ts`, find: '  region.seen.add(name);\n', replace: '' }],
    caughtBy: test(
      worlds,
      'in random runs of the merge model, regions converge, record every discarded write and keep deleted values deleted',
    ),
  },
  {
    name: 'merge-losers-are-not-kept',
    what: 'What a region decides against is in no ledger.',
    edits: [{ file: `${folder}/join.ts`, find: '  region.ledger.set(name, record);\n  drop(', replace: '  drop(' }],
    caughtBy: test(
      worlds,
      'in random runs of the merge model, regions converge, record every discarded write and keep deleted values deleted',
    ),
  },
  {
    name: 'merge-each-copy-counts',
    what: 'A write that a client sent to two nodes takes effect twice.',
    edits: [
      {
        file: `${folder}/write.ts`,
        find: 'return region.outcomes.has(write.call) ?',
        replace: 'return region.outcomes.has(write.call) && write.makes?.value === null ?',
      },
    ],
    caughtBy: test(
      scenes,
      'a write that overwrites a duplicate of a future-dated write also wins over the values that lost to the original',
    ),
  },
  {
    name: 'merge-reset-ends-the-total',
    what: 'A reset takes a running total away as a whole, with increments that it had not seen.',
    edits: [
      {
        file: `${folder}/write.ts`,
        find: 'noteReset(name, { cut });',
        replace: 'if (cut.count > 0) gone.push(name);',
      },
    ],
    caughtBy: test(scenes, 'a counter reset keeps a concurrent increment that it had not seen'),
  },
  {
    name: 'merge-names-taken-on-too-early',
    what: 'A region takes on the names of another one before the pages: what is on them counts as gone.',
    edits: [
      {
        file: `${folder}/pages.ts`,
        find: '  region.taking = { ...opening, id, next: 0 };\n',
        replace: '  region.taking = { ...opening, id, next: 0 };\n  region.seen.addAll(opening.seen);\n',
      },
    ],
    caughtBy: test(
      worlds,
      'in random runs of the merge model, regions converge, record every discarded write and keep deleted values deleted',
    ),
  },
  {
    name: 'merge-entries-forget-the-pages',
    what: 'An entry that comes while a state is being taken brings back what its pages had told to be gone.',
    edits: [
      {
        file: `${folder}/region.ts`,
        find: 'key < this.taking.next && this.taking.seen.has(name)',
        replace: 'key < 0 && this.taking.seen.has(name)',
      },
    ],
    caughtBy: test(scenes, 'an old log entry does not bring back a value that an applied page showed as deleted'),
  },
  {
    name: 'merge-pages-of-two-lives',
    what: 'A state is put together from pages that were read before and after its region was put back to a backup.',
    edits: [
      {
        file: `${folder}/pages.ts`,
        find: '  if (taking.life !== page.life) return;\n',
        replace: '',
      },
    ],
    caughtBy: test(scenes, 'a page is ignored if the sender was restored from a backup after the transfer began'),
  },
  {
    name: 'merge-same-page-not-looked-at-again',
    what: 'A page that was the same when it was asked for counts as the same when it arrives.',
    edits: [
      {
        file: `${folder}/pages.ts`,
        find: 'page.living === null && page.digest !== digestOf(region, key)',
        replace: 'page.living === null && page.digest === null',
      },
    ],
    caughtBy: test(
      scenes,
      'an empty page is ignored if the receiver changed the key after its digest had matched that of the sender',
    ),
  },
  {
    name: 'merge-refusal-is-not-told',
    what: 'A region that refuses a write for the sake of a delete tells nobody: who has forgotten the delete keeps the write.',
    edits: [
      {
        file: `${folder}/log.ts`,
        find: 'refused.length > 0 || ',
        replace: '',
      },
    ],
    caughtBy: test(
      scenes,
      'a write that loses to a tombstone in one region is also removed from a region that has already collected that tombstone',
    ),
  },
  {
    name: 'merge-one-name-two-stamps',
    what: 'A write that is promoted with another stamp keeps its name: promoted twice, it wins here and is gone there.',
    edits: [
      {
        file: `${folder}/write.ts`,
        find: 'slotOf(makes) !== null && final !== stamp',
        replace: 'slotOf(makes) !== null && final === 0 && stamp > 0',
      },
    ],
    caughtBy: test(
      scenes,
      'a pending write gets a new ID if a region that was restored from a backup commits it again with a different timestamp',
    ),
  },
  {
    name: 'merge-stamp-falls-below-the-forgotten',
    what: 'A stamp from the future is brought down to the limit, below a delete that was forgotten here and is remembered elsewhere.',
    edits: [
      {
        file: `${folder}/write.ts`,
        find: 'return stampAfter(region.clock, now + ticksAheadMax, writerOf(name));',
        replace: 'return stampAfter(floor, now + ticksAheadMax, writerOf(name));',
      },
      {
        file: `${folder}/write.ts`,
        find: 'if (stamp > Math.max(region.clock, latestAt(now)))',
        replace: 'if (stamp > latestAt(now))',
      },
    ],
    caughtBy: test(
      scenes,
      'a write that follows the delete of a future-dated value wins over that value, even after the tombstone is collected',
    ),
  },
  {
    name: 'merge-stamp-below-what-it-replaces',
    what: 'A write keeps the stamp of its node although a copy of what it replaces has a later one.',
    edits: [
      {
        file: `${folder}/write.ts`,
        find: 'return stamp > floor ? stamp : stampAfter(floor, 0, writerOf(name));',
        replace: 'return stamp;',
      },
    ],
    caughtBy: test(
      scenes,
      'a write that overwrites a duplicate of a future-dated write also wins over the values that lost to the original',
    ),
  },
  {
    name: 'merge-backup-goes-on-with-its-names',
    what: 'A region that is put back to a backup gives names once more that it had given since.',
    edits: [
      {
        file: `${folder}/region.ts`,
        find: 'const region = new Region(writer, backup);',
        replace: 'const region = new Region(backup.writer, backup);',
      },
    ],
    caughtBy: test(scenes, 'a restored region does not reuse write IDs, so other regions accept its new writes'),
  },
];
