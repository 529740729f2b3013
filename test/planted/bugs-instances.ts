import { plan, test, type PlantedBug } from './lib/bug.ts';

const gate = 'packages/store/client/src/operations/transaction-gate.ts';
const storedVersions = 'packages/delivery/config/src/values/stored-versions.ts';

/** Bugs that break I24. */
export const instanceBugs: readonly PlantedBug[] = [
  {
    name: 'instance-runs-part',
    what: 'An instance runs the part of a transaction that one partition has applied.',
    edits: [{ file: gate, find: '(missing.size > 0 ? [name] : [])', replace: '(missing.size < 0 ? [name] : [])' }],
    caughtBy: plan('instances-101063'),
  },
  {
    name: 'instance-trusts-first-state',
    what: 'An instance uses a state before its partitions have confirmed it.',
    edits: [
      {
        file: gate,
        find: 'return this.#unsynced.size === 0 && !this.#held.some(({ isRequired }) => isRequired);',
        replace: 'return true;',
      },
    ],
    caughtBy: test(
      'packages/store/client/src/operations/transaction-gate.test.ts',
      'the initial snapshot of a watch on several partitions needs a sync request, and another if half a transaction arrives meanwhile',
    ),
  },
  {
    name: 'instance-forgets-on-restart',
    what: 'A restarted instance ignores its memory, and takes the values of a lagging region.',
    edits: [
      {
        file: 'packages/delivery/config/src/binding/follow-prefix.ts',
        find: 'this.#layers.memory = decodeMemory(memory, values);',
        replace: '',
      },
    ],
    caughtBy: plan('instances-101063'),
  },
  {
    name: 'instance-forgets-deletes',
    what: 'An instance revives a deleted key that a lagging region still has.',
    edits: [
      {
        file: 'packages/store/recipes/src/copy/key-copy.ts',
        find: 'deleted.set(key, theirs.version);',
        replace: '',
      },
    ],
    caughtBy: test(
      'packages/delivery/config/src/values/stored-versions.test.ts',
      "keeps all writes of a transaction that a lagging region lacks, reports those keys, and still applies that region's newer changes",
    ),
  },
  {
    name: 'copy-merges-all-keys',
    what: 'Each change makes a mirror visit all of its keys.',
    edits: [
      { file: 'packages/store/recipes/src/copy/key-copy.ts', find: 'isTrustSame && ', replace: '!isTrustSame && ' },
    ],
    caughtBy: test(
      'packages/store/recipes/src/mirror.test.ts',
      'a change costs a copy of 100,000 keys as many operations on maps and sets as one of 100',
    ),
  },
  {
    name: 'instance-loses-hotfix',
    what: 'Under a candidate, the version to return to does not follow the stored values.',
    edits: [
      {
        file: 'packages/delivery/config/src/state/next-step.ts',
        find: 'stepToStandby(state, situation) ??',
        replace: '',
      },
    ],
    caughtBy: plan('instances-1019'),
  },
  {
    name: 'instance-mixes-restored',
    what: 'An instance merges the values of a restored cluster into its own.',
    edits: [
      {
        file: 'packages/store/recipes/src/copy/key-copy.ts',
        find: '      // The versions of another cluster say nothing about ours.\n      return false;',
        replace: '      return order > 0;',
      },
    ],
    caughtBy: plan('instances-1010'),
  },
  {
    name: 'instance-takes-empty-cluster',
    what: 'An instance takes the empty prefix of a replaced cluster.',
    edits: [
      { file: storedVersions, find: '(hasValues || !this.#holdsValues)', replace: '(hasValues || this.#holdsValues)' },
    ],
    caughtBy: test(
      'packages/delivery/config/src/values/stored-versions.test.ts',
      'ignores the data of a recreated cluster until that cluster has values and acceptReplacement() is called',
    ),
  },
  {
    name: 'instance-resets-silently',
    what: 'An instance gives up lost values without saying so.',
    edits: [{ file: storedVersions, find: 'if (keys.length > 0) ', replace: 'if (keys.length < 0) ' }],
    caughtBy: plan('instances-101001'),
  },
  {
    name: 'instance-gives-up-early',
    what: 'A node reports writes as lost that another region can still supply.',
    edits: [
      {
        file: 'packages/store/replica/src/watch/whole-progress.ts',
        find: 'if (missing.length === 0) return false;',
        replace: 'if (missing.length >= 0) return false;',
      },
    ],
    caughtBy: plan('instances-15336914'),
  },
  {
    name: 'instance-waits-for-all-partitions',
    what: 'An instance takes no changes while any partition has no quorum.',
    edits: [
      {
        file: 'packages/delivery/config/src/binding/follow-prefix.ts',
        find: 'if (isDoubted) return;',
        replace: 'if (isDoubted || isBehind) return;',
      },
    ],
    caughtBy: plan('instances-101029'),
  },
  {
    name: 'instance-keeps-lost-values',
    what: 'An instance never gives up the values of an evicted or rebuilt region.',
    edits: [
      {
        file: storedVersions,
        find: "if (batch.coverage === 'lost')",
        replace: "if (batch.coverage === 'lost' && batch.region === '')",
      },
    ],
    caughtBy: plan('instances-101001'),
  },
];
