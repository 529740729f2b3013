import { plan, test, type PlantedBug } from './lib/bug.ts';

const lives = 'packages/store/replica/src/regions/lives';
const catchUp = 'packages/store/replica/src/regions/beats/catch-up.ts';
const synchronization = 'packages/store/replica/src/scenes/regions/synchronization.test.ts';
const emptyRegion = 'packages/verification/testing/src/cluster/empty-region.test.ts';

/** Faults in how regions, nodes and clients recognize each other. */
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
    caughtBy: plan('identity-5'),
  },
  {
    name: 'removed-region-carries-on',
    what: 'A region that has learned of its removal keeps taking writes and giving its data to others.',
    edits: [{ file: `${lives}/standing.ts`, find: 'this.#value % 2 === 1', replace: 'this.#value % 2 === 2' }],
    caughtBy: plan('identity-143'),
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
    caughtBy: plan('identity-5'),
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
    caughtBy: plan('identity-143'),
  },
  {
    name: 'write-retried-in-another-life',
    what: 'A client retries a write in another region of the same name, which applies it again.',
    edits: [
      {
        file: 'packages/store/client/src/dispatch/dispatcher.ts',
        find: 'entry.life = link.life === 0 || isOnlyRegion || request.isGlobal === true ? null : link.life;',
        replace: 'entry.life = isOnlyRegion ? link.life : null;',
      },
    ],
    caughtBy: test('packages/store/client/src/failover/regions.test.ts', 'is undecided in another region of that name'),
  },
  {
    name: 'older-disk-unnoticed',
    what: 'A follower ignores a heartbeat which shows that it once acknowledged more than its log holds.',
    edits: [
      {
        file: 'packages/store/raft/src/follower.ts',
        find: '    core.outdatedBy = message.from;\n    return;',
        replace: '    return;',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/older-disks.test.ts',
      'a follower with an older disk sends nothing, also after a restart under a leader that cannot tell, until it is rebuilt',
    ),
  },
  {
    name: 'older-disk-reuses-dot',
    what: 'A node takes a quorum-less write before its peers have reported the dots that it has issued.',
    edits: [
      {
        file: 'packages/store/replica/src/requests/wait-stage.ts',
        find: 'this.#parts.issuedDots.isAwaited && isQuorumlessWrite(operation)',
        replace: 'false && isQuorumlessWrite(operation)',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/older-disks.test.ts',
      'a write that reaches an older disk before its peers do does not reuse the ID of an earlier write',
    ),
  },
  {
    name: 'discarded-counts-as-applied',
    what: 'A session reads past entries of a lost region that went to the conflict ledger, without `behind`.',
    edits: [
      {
        file: 'packages/store/replica/src/state/regions/regions.ts',
        find: '(this.#header.discardedFrom?.get(origin) ?? Infinity) - 1',
        replace: 'origin + Infinity',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/held-back-sessions.test.ts',
      'once held-back entries of a lost region are discarded, only the sessions that had seen them get `behind`, and at once',
    ),
  },
  {
    name: 'member-change-unchecked',
    what: 'A voter is removed although the remaining live voters are no majority.',
    edits: [
      {
        file: 'packages/store/replica/src/members/quorum-guard.ts',
        find: 'if (change.force === true) return',
        replace: 'if (Boolean(change)) return',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/quorum-guard.test.ts',
      'a paused node counts as down, although its connections are open',
    ),
  },
  {
    name: 'empty-regions-synchronize-each-other',
    what: 'A rebuilt region counts as synchronized once it has caught up with another rebuilt one.',
    edits: [{ file: catchUp, find: '?.isSynchronized === true', replace: '?.isSynchronized !== undefined' }],
    caughtBy: test(synchronization, 'do not synchronize only each other (%j)'),
  },
  {
    name: 'empty-region-decides-conditions',
    what: 'An empty region accepts "create if absent", which replaces the value of the other regions.',
    edits: [
      {
        file: 'packages/apps/node/src/requests/requests.ts',
        find: 'dependsOnAbsence(verdict.request))',
        replace: "dependsOnAbsence(verdict.request) && verdict.request.operation.kind !== 'swap')",
      },
    ],
    caughtBy: test(
      emptyRegion,
      'an empty region refuses every call that would take a key for absent, and names declare-first',
    ),
  },
];
