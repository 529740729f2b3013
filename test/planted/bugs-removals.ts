import { test, type PlantedBug } from './lib/bug.ts';

const replica = 'packages/store/replica/src';
const stage = `${replica}/requests/region-stage.ts`;
const removals = 'packages/verification/testing/src/cluster/removals.test.ts';
const counts = 'packages/verification/testing/src/cluster/region-counts.test.ts';
const lateWrites = test(
  removals,
  'a delete removes the earlier writes of every type when they arrive, and keeps the later ones',
);

/** Bugs in removals that find nothing (I39), and in what calls with `regions` report (I19). */
export const removalBugs: readonly PlantedBug[] = [
  {
    name: 'removal-ignores-miss',
    what: 'A removal that finds nothing is acknowledged at once.',
    edits: [
      { file: stage, find: 'if (steps.length === 0) return answer;', replace: 'if (steps.length >= 0) return answer;' },
    ],
    caughtBy: test(removals, 'the removals of sets, maps, flags and counters cover a write that is on its way'),
  },
  {
    name: 'removal-ignores-condition',
    what: 'A transaction removes a late write of a key that its condition found absent.',
    edits: [{ file: `${replica}/requests/second-step.ts`, find: ' || spared.has(step.key)', replace: '' }],
    caughtBy: test(
      removals,
      'a removal does not wait if it finds its key, names `regions`, needs no quorum or tests the key',
    ),
  },
  {
    name: 'removal-leaves-no-tombstone',
    what: 'A delete leaves no tombstone for a region that has not responded.',
    edits: [
      { file: stage, find: 'others.every((region) => confirmed.includes(region))', replace: 'others.length > 0' },
    ],
    caughtBy: lateWrites,
  },
  {
    name: 'blind-tombstone-removes-later-writes',
    what: 'A blind tombstone removes the later writes of a merging type too.',
    edits: [{ file: 'packages/store/crdt/src/remote-removal.ts', find: 'deletedAt) < 0', replace: 'deletedAt) !== 0' }],
    caughtBy: lateWrites,
  },
  {
    name: 'blind-tombstones-unbounded',
    what: 'Blind tombstones are not counted.',
    edits: [{ file: `${replica}/state/regions/remove-remote.ts`, find: 'count: used + 1', replace: 'count: used' }],
    caughtBy: test(
      removals,
      'tombstones stop at their budget, which a restart keeps and the return of the region renews',
    ),
  },
  {
    name: 'transaction-clears-renewed-value',
    what: 'A transaction without a condition clears a hidden value before it has read from other regions.',
    edits: [
      {
        file: `${replica}/requests/serve-stage.ts`,
        find: "if (kind === 'delete') return false;",
        replace: "if (kind !== 'get') return false;",
      },
    ],
    caughtBy: test(
      counts,
      'such a transaction still removes what is on its way, and keeps a value that was renewed elsewhere',
    ),
  },
  {
    name: 'majority-read-without-write-back',
    what: 'A majority read reports a write that only its own region has.',
    edits: [{ file: stage, find: 'value === undefined || isKnownTo(value, seen)', replace: 'value !== null' }],
    caughtBy: test(counts, 'a read times out if it cannot pass the write on'),
  },
  {
    name: 'late-overwrite-by-log',
    what: "An evicted region's overwrite that arrives in its log brings back a deleted key.",
    edits: [
      {
        file: 'packages/store/replica/src/state/values/values.ts',
        find: 'this.repeatLaterDelete(key, op);',
        replace: 'void 0;',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/late-overwrites.test.ts',
      'I11, I12: lose to a later delete, and go to the conflict ledger',
    ),
  },
  {
    name: 'late-overwrite-by-anti-entropy',
    what: "An evicted region's overwrite that arrives by anti-entropy brings back a deleted key.",
    edits: [
      {
        file: 'packages/store/replica/src/state/values/exchanged.ts',
        find: 'values.repeatLaterDelete(key, offered);',
        replace: 'void 0;',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/late-overwrites.test.ts',
      'I11, I12: lose to a later delete, and go to the conflict ledger',
    ),
  },
  {
    name: 'retained-deletes-dropped-early',
    what: "The retained deletes are dropped at a readmission, before the region's writes have arrived.",
    edits: [
      {
        file: 'packages/store/replica/src/state/values/retained-deletes.ts',
        find: '!isCollectable(until, stable, untilMs)',
        replace: 'until.clusterMs > untilMs',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/late-overwrites.test.ts',
      'I26: only the deletes of keys from before the eviction are retained, until the region has caught up',
    ),
  },
];
