import { plan, test, type PlantedBug } from './lib/bug.ts';

const replica = 'packages/store/replica/src';

/** Bugs in the handling of entries that throw (I35), replicas that differ (I36), full disks and administrative timeouts (I8). */
export const sharedFateBugs: readonly PlantedBug[] = [
  {
    name: 'halt-without-rollback',
    what: 'A halted replica keeps the changes of the half-applied entry.',
    edits: [
      {
        file: `${replica}/group/integrity/rollback.ts`,
        find: 'failed.store.discardDeferred(failed.keys);',
        replace: '',
      },
    ],
    caughtBy: plan('halts+keys-109'),
  },
  {
    name: 'halt-skips-the-entry',
    what: 'A replica skips an entry that throws, and so loses its writes.',
    edits: [
      {
        file: `${replica}/replica.ts`,
        find: 'return this.#haltBefore(entry, failedWrite, causeOf(error));',
        replace:
          'if (failedWrite === null) return this.#haltBefore(entry, failedWrite, causeOf(error));\nthis.state.skip(entry.index, entry.term, config);\nthis.#host.saveState();',
      },
    ],
    caughtBy: plan('halts-106'),
  },
  {
    name: 'halted-majority-is-led',
    what: 'A replica in service leads a halted majority, so cluster time passes and leases expire.',
    edits: [
      {
        file: `${replica}/group/integrity/stand-by.ts`,
        find: 'outOfService === null ? !isMajorityHalted : this.#isLastResort()',
        replace: 'outOfService === null || this.#isLastResort()',
      },
    ],
    caughtBy: plan('halts-106'),
  },
  {
    name: 'partial-hashes-are-compared',
    what: 'A restarted replica compares its partial running hash with complete ones, which raises a false alarm.',
    edits: [{ file: `${replica}/state/integrity/checkpoints.ts`, find: ' && a.after === b.after', replace: '' }],
    caughtBy: plan('halts+keys-109'),
  },
  {
    name: 'conflict-counts-as-an-older-disk',
    what: 'A node whose log conflicts with that of the majority declares its disk outdated, and is then wiped.',
    edits: [
      {
        file: `${replica}/group/integrity/history-guard.ts`,
        find: 'this.#differences.set(peer, differences.set(partition, { index, claim: null }));',
        replace:
          'this.#differences.set(peer, differences.set(partition, { index, claim: null }));\nif (this.#workingLeaderOf(partition) === null) this.#nodeContext.outdated.record(peer);',
      },
    ],
    caughtBy: plan('divergence-201'),
  },
  {
    name: 'hashes-are-not-compared',
    what: 'Replicas exchange their hashes, but never find them different.',
    edits: [
      {
        file: `${replica}/group/integrity/divergence.ts`,
        find: 'mine.hash === theirs.hash',
        replace: 'mine.index === theirs.index',
      },
    ],
    caughtBy: plan('divergence-201'),
  },
  {
    name: 'diverged-replica-serves-reads',
    what: 'A node answers reads from its replica that has diverged, instead of forwarding them.',
    edits: [
      {
        file: `${replica}/placement/places.ts`,
        find: ': outOfService !== null;',
        replace: ": outOfService?.kind === 'conflicting';",
      },
    ],
    caughtBy: plan('divergence-201'),
  },
  {
    name: 'full-disk-refuses-deletes',
    what: 'A full disk refuses the deletes that would free it.',
    edits: [
      {
        file: `${replica}/writes/needs-space.ts`,
        find: "      return true;\n    case 'delete':\n",
        replace: "    case 'delete':\n      return true;\n",
      },
    ],
    caughtBy: plan('full-disks-305'),
  },
  {
    name: 'full-region-takes-no-removals',
    what: 'A full region never gets the deletes of another region, because they lie behind the writes that do not fit.',
    edits: [
      {
        file: `${replica}/regions/anti-entropy/full-region.ts`,
        find: 'if (monoMs < this.#nextSearchMs) return;',
        replace: 'if (monoMs < this.#nextSearchMs || this.#searchCount === 0) return;',
      },
    ],
    caughtBy: plan('full-disks-305'),
  },
  {
    name: 'lock-region-timeout-is-definite',
    what: 'A change of a lock region that times out gets a definite error, although it takes effect later.',
    edits: [
      {
        file: `${replica}/regions/lock-regions.ts`,
        find: 'return changeTimedOut;',
        replace: "return errorAnswer('NO_LEADER', JSON.stringify(changeTimedOut));",
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/timed-out-changes.test.ts',
      'a change of a lock region that times out is indefinite, and takes effect later (I8)',
    ),
  },
  {
    name: 'finalization-timeout-is-definite',
    what: 'A finalization that times out gets a definite error, although it takes effect later.',
    edits: [
      {
        file: `${replica}/upgrades/upgrade.ts`,
        find: 'answer(changeTimedOut)',
        replace: "answer(errorAnswer('NO_LEADER', JSON.stringify(changeTimedOut)))",
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/timed-out-changes.test.ts',
      'a finalization that times out is indefinite, and takes effect later (I8)',
    ),
  },
  {
    name: 'lost-change-is-forgotten',
    what: 'The refusal of an administrative change is definite, although an earlier attempt got no response.',
    edits: [
      {
        file: 'packages/store/client/src/dispatch/call.ts',
        find: 'isKnown && !this.#mayHaveChanged',
        replace: 'isKnown',
      },
    ],
    caughtBy: test(
      'packages/store/client/src/dispatch/call.test.ts',
      'is refused definitely only if no earlier attempt was lost',
    ),
  },
  {
    name: 'lost-member-change-is-forgotten',
    what: 'The refusal of a change of members is definite, although an earlier attempt got no response.',
    edits: [
      {
        file: 'packages/store/client/src/operations/member-change.ts',
        find: 'definite: false,',
        replace: 'definite: true,',
      },
    ],
    caughtBy: test(
      'packages/store/client/src/operations/member-change.test.ts',
      'a membership change fails on any error that is not explained by an earlier attempt whose response was lost',
    ),
  },
  {
    name: 'backup-merge-keeps-the-bad-write',
    what: 'A merge of backups takes a key of --without from a replica that has applied the bad write.',
    edits: [
      {
        file: `${replica}/backups/merge.ts`,
        find: 'owners.filter(isSafe)',
        replace: 'owners.filter((one) => isSafe(one) || one.halt === null)',
      },
    ],
    caughtBy: test(
      'test/integration/bad-writes/merge.test.ts',
      'the merged backups of halted regions restore what a corrected build would have replicated, except the bad write',
    ),
  },
  {
    name: 'backup-merge-repeats-a-pending-write',
    what: 'A merge of backups applies a pending write once for each node that has an attempt of it.',
    edits: [
      {
        file: `${replica}/backups/merge.ts`,
        find: 'firstAttempts.get(name)',
        replace: 'firstAttempts.get(`${name}/`)',
      },
    ],
    caughtBy: test(
      'test/integration/bad-writes/merge.test.ts',
      'the backup of a node without a quorum restores its pending writes, and a merge counts those of two nodes once',
    ),
  },
  {
    name: 'backup-merge-mixes-prefixes',
    what: 'A merge accepts backups of different prefixes, so the keys that one of them omits look deleted.',
    edits: [
      { file: 'packages/apps/cli/src/commands/backup/merge.ts', find: 'head.prefix !== first.prefix || ', replace: '' },
    ],
    caughtBy: test(
      'test/integration/bad-writes/merge.test.ts',
      'a merge refuses backups that would lose data together',
    ),
  },
];
