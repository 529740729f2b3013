import { seed, type PlantedBug } from './lib/bug.ts';

const lives = 'packages/replica/src/lives';

/** Faults in how regions recognize each other. */
export const identityBugs: readonly PlantedBug[] = [
  {
    name: 'stranger-admitted',
    what: 'A region of a separate cluster is admitted because it has the right name.',
    edits: [
      {
        file: `${lives}/known-lives.ts`,
        find: "yourLives.length > 0 ? 'strangers' : 'unknown'",
        replace: "yourLives.length > 0 ? 'related' : 'unknown'",
      },
    ],
    caughtBy: seed(5, '--identity'),
  },
  {
    name: 'removed-region-carries-on',
    what: 'A region that has learned of its removal keeps taking writes and giving its data to others.',
    edits: [{ file: `${lives}/standing.ts`, find: 'this.#value % 2 === 1', replace: 'this.#value % 2 === 2' }],
    caughtBy: seed(143, '--identity'),
  },
  {
    name: 'earlier-life-admitted',
    what: 'Once a removed name is in use again, its earlier lives are treated like a rebuilt region.',
    edits: [
      {
        file: `${lives}/known-lives.ts`,
        find: 'lives: lives.filter((life) => life !== successor), awaitsSuccessor',
        replace: 'lives: successor === noLife ? lives : [], awaitsSuccessor',
      },
    ],
    caughtBy: seed(5, '--identity'),
  },
  {
    name: 'duplicate-admitted',
    what: 'A second region of one name replaces the admitted one while that is up.',
    edits: [
      {
        file: `${lives}/admissions.ts`,
        find: 'if (admission === undefined) return false;',
        replace: 'if (admission === undefined || admission.rank >= 0) return false;',
      },
    ],
    caughtBy: seed(143, '--identity'),
  },
];
