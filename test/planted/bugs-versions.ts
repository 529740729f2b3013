import { test, type PlantedBug } from './lib/bug.ts';

const source = 'packages/store/replica/src';
const migration = `${source}/scenes/upgrade/migration.test.ts`;
const firstDay = `${source}/scenes/regions/first-day.test.ts`;

export const versionBugs: readonly PlantedBug[] = [
  {
    name: 'write-before-floor',
    what: 'A leader proposes writes without the floor, so a new partition applies them by the rules of 0.3.',
    edits: [
      {
        file: `${source}/leader/proposals.ts`,
        find: 'commandsToFloor(this.#replica.state.header)',
        replace: 'commandsToFloor(this.#replica.state.header).slice(0, 1)',
      },
    ],
    caughtBy: test(migration, 'a new partition commits the floor before a write that was waiting for its first leader'),
  },
  {
    name: 'read-before-migration',
    what: 'A partition with older data serves consistent reads before it has committed the floor.',
    edits: [{ file: `${source}/replica.ts`, find: '    if (this.awaitsFloor) return;\n', replace: '' }],
    caughtBy: test(migration, 'a consistent read waits for the migration'),
  },
  {
    name: 'links-below-floor',
    what: 'A region replicates with a region whose cluster version is below the floor.',
    edits: [
      {
        file: `${source}/node/versions/region-versions.ts`,
        find: 'if (isBelowFloor(other.clusterVersion)) return false;',
        replace: '',
      },
    ],
    caughtBy: test(migration, 'gets no writes, and %s'),
  },
  {
    name: 'majority-call-waits-in-silence',
    what: 'A call that needs the first voters waits without a word while a region has never connected.',
    edits: [{ file: `${source}/requests/router.ts`, find: '      this.#voterWait.refusalOf(open) ??\n', replace: '' }],
    caughtBy: test(firstDay, 'a call with regions: %j is refused for that reason within 5 s, and has no effect'),
  },
];
