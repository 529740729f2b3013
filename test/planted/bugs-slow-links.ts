import { plan, test, type PlantedBug } from './lib/bug.ts';

const exchange = 'packages/store/replica/src/regions/anti-entropy/exchange.ts';
const resumeTests = 'packages/store/replica/src/scenes/regions/exchange-resume.test.ts';

/** Bugs that show only on slow or intermittent links between regions. */
export const slowLinkBugs: readonly PlantedBug[] = [
  {
    name: 'large-entry-travels-whole',
    what: 'A large log entry travels as one frame, so heartbeats wait behind it, and a lost connection repeats all of it.',
    edits: [
      {
        file: 'packages/store/replica/src/regions/log/log-sender.ts',
        find: 'entry.length > window.pieceBytes;',
        replace: 'entry.length < 0;',
      },
    ],
    caughtBy: plan('slow-links-10'),
  },
  {
    name: 'anti-entropy-starts-again',
    what: 'After a lost connection, anti-entropy starts again at the first key, and fetches the same tombstones.',
    edits: [
      { file: exchange, find: 'if (!this.#isResumable) this.#discard();', replace: 'this.#discard();' },
      {
        file: exchange,
        find: 'if (own === null) return true;',
        replace: 'if (own === null || isTombstone(own.value)) return true;',
      },
    ],
    caughtBy: plan('slow-links-12'),
  },
  {
    name: 'resumed-join-misses-collection',
    what: 'A resumed join does not learn that the other region has collected tombstones since its digests.',
    edits: [{ file: exchange, find: 'fields?.collected ?? stampZero', replace: 'stampZero' }],
    caughtBy: test(resumeTests, 'I11: it has dropped a key whose tombstone r1 collected during the interruption'),
  },
  {
    name: 'resumed-join-skips-stale-keys',
    what: 'A resumed join does not fetch again the keys that other regions have changed during its suspension.',
    edits: [
      {
        file: exchange,
        find: 'if (isAhead !== true) this.#fetchAgain(key);',
        replace: 'if (isAhead !== true) return;',
      },
    ],
    caughtBy: test(
      resumeTests,
      'I11: it has dropped a key that r1 had deleted, and that r3 sent by %s during the interruption',
    ),
  },
  {
    name: 'join-resumes-with-restored-region',
    what: 'A join resumes with any leader of the other region, which may have been restored from a backup.',
    edits: [
      {
        file: exchange,
        find: 'this.#isResumable = fields?.sentDigests === true;',
        replace: 'this.#isResumable = true;',
      },
    ],
    caughtBy: test(resumeTests, 'I9: it has every write of an r1 that was %s, and has passed its earlier position'),
  },
];
