import { plan, test, type PlantedBug } from './lib/bug.ts';

const returns = 'packages/store/replica/src/scenes/regions/returns.test.ts';

/** Bugs of merging, and of what regions tell each other. */
export const regionBugs: readonly PlantedBug[] = [
  {
    name: 'rebuilt-region-counts-at-once',
    what: 'A rebuilt or restored region counts as a voter before it has been admitted and has caught up.',
    edits: [
      {
        file: 'packages/store/replica/src/regions/voters/agreement.ts',
        find: 'return voter?.incarnation === record.incarnation && record.caughtUp >= voter.since;',
        replace: 'return voter !== undefined;',
      },
    ],
    caughtBy: plan('voters-70185485'),
  },
  {
    name: 'majority-read-skips-reported-positions',
    what: 'A majority read is served once enough regions have reported, before their positions are applied.',
    edits: [
      {
        file: 'packages/store/replica/src/regions/voters/rounds.ts',
        find: 'if (!isApplied(wanted)) continue;',
        replace: 'if (!isApplied({ positions: wanted.positions.slice(0, 0) })) continue;',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/voters.test.ts',
      'a majority read finds a majority write after the loss of its region, with %s',
    ),
  },
  {
    name: 'region-log-gap-accepted',
    what: 'Entries of another region are applied although some before them are missing.',
    edits: [
      {
        file: 'packages/store/replica/src/state/regions/regions.ts',
        find: 'if (known < 0 || known >= entries.length || state.region !== region) return [];',
        replace:
          'if (known >= entries.length || state.region !== region) return [];\n    if (known < 0) state.applied = first - 1;',
      },
      {
        file: 'packages/store/replica/src/state/regions/regions.ts',
        find: 'const newEntries = entries.slice(known);',
        replace: 'const newEntries = entries.slice(Math.max(0, known));',
      },
    ],
    // Few worlds of the simulator lose one command and commit the next: it takes hundreds to meet one.
    caughtBy: test(
      'packages/store/replica/src/state/regions/remote-entries.test.ts',
      'ignores entries that come after a gap',
    ),
  },
  {
    name: 'region-position-advanced-before-apply',
    what: 'A region reports what it has received of a log as applied: the others drop what a new leader asks for again.',
    edits: [
      {
        file: 'packages/store/replica/src/regions/log/log-receiver.ts',
        find: '    source.needsAck = from !== null;\n',
        replace:
          '    source.needsAck = from !== null;\n    const position = this.#replica.state.header.origins.get(origin);\n    if (position !== undefined) position.applied = source.received;\n',
      },
    ],
    caughtBy: plan('keys-1135'),
  },
  {
    name: 'tombstone-collected-early',
    what: 'A tombstone goes as soon as its own region has applied the delete.',
    edits: [
      {
        file: 'packages/store/replica/src/state/regions/regions.ts',
        find: 'Math.min(applied, this.#reachedByAll(origin, regions))]',
        replace: 'regions.length < 0 ? 0 : applied]',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/state/regions/stable-positions.test.ts',
      'are ignored if %s since they were computed',
    ),
  },
  {
    name: 'join-ignores-names',
    what: 'A join keeps a value that the other region has seen go.',
    edits: [
      {
        file: 'packages/store/crdt/src/join.ts',
        find: 'return isRemovedByOther(part, side, other) ? [] : [part];',
        replace: 'return isRemovedByOther(part, side, other) ? [part] : [part];',
      },
    ],
    caughtBy: test(
      returns,
      'I11: drops a register that was deleted in its absence, although the tombstone was collected',
    ),
  },
  {
    name: 'join-drops-the-unseen',
    what: 'A join drops an old value that the other region lacks, though that has never seen it.',
    edits: [
      {
        file: 'packages/store/crdt/src/join.ts',
        find: ' || !other.seen.has(register.dot)',
        replace: ' || other.seen.isEmpty',
      },
    ],
    caughtBy: plan('returns+keys-72707852'),
  },
  {
    name: 'join-skips-what-they-lack',
    what: 'A join does not look at the keys that the other region has no record of.',
    edits: [
      {
        file: 'packages/store/replica/src/regions/anti-entropy/exchange.ts',
        find: 'own.keys.filter((key) => !theirs.has(key));',
        replace: 'own.keys.filter((key) => !theirs.has(key) && key === after);',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/join-values.test.ts',
      'I12: an addition to a deleted bounded counter is kept or recorded as a conflict, if %s tombstone was collected',
    ),
  },
  {
    name: 'join-lets-entries-pass',
    what: 'Entries are applied while a state is taken that has them, and has deleted what they write.',
    edits: [
      {
        file: 'packages/store/replica/src/regions/log/log-receiver.ts',
        find: 'if (source.proposed < (this.#heldBack?.get(source.origin) ?? 0)) return;',
        replace: '',
      },
    ],
    caughtBy: test(
      returns,
      'I11: a log entry that arrives during a state exchange does not restore a key that the sender deleted and collected',
    ),
  },
  {
    name: 'sum-comes-back-whole',
    what: 'A sum of which a part is deleted and forgotten is taken as it is.',
    edits: [
      {
        file: 'packages/store/crdt/src/types/counter/counter.ts',
        find: 'if (exact !== null) return exact;',
        replace: 'if (exact !== null || other.isReceiver) return exact ?? generation;',
      },
    ],
    caughtBy: test(
      returns,
      "I11, I12: goes to the conflict ledger as a whole if that region's log is gone, because a sum does not show which increments were deleted",
    ),
  },
  {
    name: 'late-frame-brings-a-region-back',
    what: 'A region is on the list again by what it said after an earlier eviction.',
    edits: [
      {
        file: 'packages/store/replica/src/regions/membership/returning-regions.ts',
        find: 'if (!evicted || !equalStamps(evictedAt, changedAt)) return;',
        replace: 'if (!evicted) return;',
      },
    ],
    caughtBy: test(returns, 'is not readmitted by late frames, even those of an earlier return'),
  },
  {
    name: 'backup-keeps-its-log',
    what: 'A region that is put back to a backup goes on with its log.',
    edits: [
      {
        file: 'packages/store/replica/src/regions/membership/returning-regions.ts',
        find: 'if (this.#sentUpTo !== null) this.endLog(origin);',
        replace: 'if (this.#sentUpTo === -1) this.endLog(origin);',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/restored.test.ts',
      '%i regions, %i nodes: loses no write that it acknowledges %s, and restores no deleted key (I9, I11, I12)',
    ),
  },
  {
    name: 'join-keeps-removed-elements',
    what: 'A join keeps elements of a set that the other region has deleted and forgotten.',
    edits: [
      {
        file: 'packages/store/crdt/src/join.ts',
        find: 'if (isSeen && !isCollectable) return part;',
        replace: "if ((isSeen && !isCollectable) || (part.type === 'set' && state === null)) return part;",
      },
    ],
    caughtBy: test(returns, 'I11: drops %s that was deleted in its absence, although the tombstone was collected'),
  },
  {
    name: 'restored-region-keeps-its-log',
    what: 'A region that is told of its backup goes on with the log of that.',
    edits: [
      {
        file: 'packages/store/replica/src/node/records/restored.ts',
        find: 'return origin !== 0;',
        replace: 'return origin === -1;',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/restored-flag.test.ts',
      "I12: restoring a backup taken just after an earlier restore does not continue that restore's region log",
    ),
  },
  {
    name: 'restored-node-keeps-its-name',
    what: 'A node that is told of its backup numbers its quorum-less writes on from there.',
    edits: [
      {
        file: 'packages/store/replica/src/node/records/restored.ts',
        find: '    this.writer = writer;\n',
        replace: '    writer = this.writer;\n',
      },
      {
        file: 'packages/store/replica/src/node-core.ts',
        find: 'this.#quorumless.resetSequences();',
        replace: '',
      },
    ],
    caughtBy: plan('returns+keys-98163941'),
  },
  {
    name: 'dot-given-twice',
    what: 'A node that was put back gives a dot that its region has heard of since.',
    edits: [
      {
        file: 'packages/store/replica/src/offline/quorumless.ts',
        find: 'header.context.lastOf(replica), ',
        replace: '',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/dot-reuse.test.ts',
      'I7: a node that was restored without --restored skips the dots that another region has seen since the backup',
    ),
  },
  {
    name: 're-seeding-differs',
    what: 'A re-seeding in a log of 0.1 replays to a different state.',
    edits: [
      {
        file: 'packages/store/replica/src/state/legacy/reseeding.ts',
        find: 'header.context = context.clone();',
        replace: 'header.context.merge(context.minus(context));',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/state/legacy/reseeding.test.ts',
      'replaying the log of a region that version 0.1 re-seeded produces the same records as 0.1 did',
    ),
  },
  {
    name: 'set-forgets-its-context',
    what: 'The add-wins set keeps its elements and forgets which adds were removed.',
    edits: [
      {
        file: 'packages/store/crdt/src/dot-store.ts',
        find: '  return { entries: seen === null ? mergeAllEntries(a, b, codec) : mergeSmallDelta(a, b, { seen, codec }), context };',
        replace:
          '  const entries = seen === null ? mergeAllEntries(a, b, codec) : mergeSmallDelta(a, b, { seen, codec });\n  return { entries, context: CausalContext.of(entries.values().map(({ dot }) => dot)) };',
      },
    ],
    caughtBy: test(
      'packages/store/crdt/src/types/set/set.test.ts',
      'merging an old state does not restore a removed element',
    ),
  },
  {
    name: 'remote-entry-applied-twice',
    what: 'A batch of another region that overlaps with what is applied is applied as a whole.',
    edits: [
      {
        file: 'packages/store/replica/src/state/regions/regions.ts',
        find: 'const newEntries = entries.slice(known);',
        replace: 'const newEntries = known < 0 ? [] : entries.slice();',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/state/regions/remote-entries.test.ts',
      'applies each entry once if two batches overlap, as those of two leaders may',
    ),
  },
];
