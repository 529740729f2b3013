import { plan, test, type PlantedBug } from './lib/bug.ts';

/** Bugs of the client. */
export const clientBugs: readonly PlantedBug[] = [
  {
    name: 'client-leaves-at-once',
    what: 'A moment without an answer is enough for a client to give its home region up.',
    edits: [
      { file: 'packages/store/client/src/connect.ts', find: 'regionGoneMs: 1_000,', replace: 'regionGoneMs: 10,' },
    ],
    caughtBy: plan('users-3270'),
  },
  {
    name: 'loss-ignores-down-region',
    what: 'A write counts as lost although a region that may have it is only down.',
    edits: [
      {
        file: 'packages/store/replica/src/requests/lost-writes.ts',
        find: 'return state.regions.isEvicted(region);',
        replace: 'return true;',
      },
    ],
    caughtBy: test(
      'test/integration/client/lost-writes.test.ts',
      'a write is not lost while a region that may have it is down',
    ),
  },
  {
    name: 'loss-of-running-log',
    what: 'A pending write counts as lost although its region still runs.',
    edits: [
      {
        file: 'packages/store/replica/src/requests/lost-writes.ts',
        find: 'if (runningLogs(replica).some(isLog)) return false;',
        replace: '',
      },
    ],
    caughtBy: test(
      'test/integration/client/lost-writes.test.ts',
      'a write that is pending in a region that runs is not lost with another region',
    ),
  },
  {
    name: 'client-trusts-former-life',
    what: 'A client takes a rebuilt region to have what it had before, and so never asks whether that is lost.',
    edits: [
      {
        file: 'packages/store/client/src/session/token.ts',
        find: 'if (life !== this.#life) this.#positions.clear();',
        replace: '',
      },
    ],
    caughtBy: test(
      'test/integration/client/lost-writes.test.ts',
      'a client that stays in its region reports the loss once that region is rebuilt, and continues',
    ),
  },
  {
    name: 'client-flaps-without-quorum',
    what: 'A client leaves a node without a leader for another one without a leader.',
    edits: [
      {
        file: 'packages/store/client/src/connection/connector.ts',
        find: 'return hasOwn(leaders, others) && !hasOwn(others, leaders);',
        replace: 'return !hasOwn(others, leaders);',
      },
    ],
    caughtBy: test(
      'test/integration/client/isolated-node.test.ts',
      'without a quorum in the region, a client stays, dials less and less, and moves once other nodes have a leader',
    ),
  },
  {
    name: 'client-leaves-pending-writes',
    what: 'A client that leaves an isolated node no longer reads its pending writes there.',
    edits: [
      {
        file: 'packages/store/client/src/dispatch/pending-write-node.ts',
        find: 'if (this.#keys.size === 0) return false;',
        replace: 'if (this.#keys.size >= 0) return false;',
      },
    ],
    caughtBy: test(
      'test/integration/client/isolated-node.test.ts',
      'a client that has left because of %s reads its pending writes',
    ),
  },
  {
    name: 'lock-moves',
    what: 'What belongs to the home region alone, leases and locks, goes on in the region that a client is in.',
    edits: [
      {
        file: 'packages/store/client/src/operations/call-runner.ts',
        find: 'isOfHome(operation, mayMove)',
        replace: "isOfHome(operation, mayMove) && operation.kind === 'changeMembers'",
      },
    ],
    caughtBy: test(
      'packages/store/client/src/failover/home.test.ts',
      'consistent calls wait for the home region (option %s)',
    ),
  },
  {
    name: 'straight-past-own-writes',
    what: 'A client asks the leader straight for a key that it has just written without a quorum at another node.',
    edits: [
      {
        file: 'packages/store/client/src/dispatch/routes.ts',
        find: 'connection === null || this.localWrites.isAny(partition as number, nowMs) ? this.main : connection',
        replace: 'connection ?? this.main',
      },
    ],
    caughtBy: test(
      'packages/store/client/src/dispatch/order.test.ts',
      'goes to the node that accepted the write, until the client learns that the write is committed',
    ),
  },
  {
    name: 'stamp-before-what-was-answered',
    what: 'A write without a quorum does not wait until its node has what a leader has answered straight, and gets an older stamp.',
    edits: [
      {
        file: 'packages/store/client/src/session/after.ts',
        find: 'if (shows || isQuorumless(operation))',
        replace: 'if (shows)',
      },
    ],
    caughtBy: test(
      'packages/store/client/src/dispatch/order.test.ts',
      'a quorum-less write tells its node to catch up first with an earlier write that the client sent directly to the leader',
    ),
  },
  {
    name: 'rights-received-twice',
    what: 'A region does not remember what it was handed of a bounded counter, and takes it into its share again and again.',
    edits: [
      {
        file: 'packages/store/crdt/src/types/bounded/accounts.ts',
        find: 'received.set(dotToText(name), all);',
        replace: 'received.set(dotToText(name), before);',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/bounded.test.ts',
      'partitioned regions can each take their share of a bounded counter, and together never more than the total',
    ),
  },
  {
    name: 'prefix-delete-passes-own-write',
    what: 'After a failover, deletePrefix removes a write that its client made after it.',
    edits: [
      {
        file: 'packages/store/client/src/operations/delete-prefix.ts',
        find: "if (later.has(`${entry.version} ${entry.key}`)) return 'kept';",
        replace: '',
      },
    ],
    caughtBy: test(
      'test/integration/client/order.test.ts',
      'a deletePrefix that fails over spares the writes that its client made after it',
    ),
  },
  {
    name: 'read-passes-own-write',
    what: 'A consistent read does not wait for the earlier writes of its client.',
    edits: [
      {
        file: 'packages/store/client/src/dispatch/call-order.ts',
        find: 'return turn.isHeld ? turn : null;',
        replace: 'return null;',
      },
    ],
    caughtBy: test('test/integration/client/order.test.ts', 'a consistent read sees each kind of earlier write'),
  },
  {
    name: 'lost-write-resolves',
    what: 'A call without `blocking` returns an undecided write.',
    edits: [
      {
        file: 'packages/store/client/src/operations/timeouts.ts',
        find: 'return blocking !== false;',
        replace: 'return blocking === true;',
      },
    ],
    caughtBy: test(
      'test/integration/client/timeouts.test.ts',
      'throws for a write that is lost with its region, with %j',
    ),
  },
  {
    name: 'own-delete-read-again',
    what: 'A consistent read returns a value that its client has deleted in another region.',
    edits: [
      {
        file: 'packages/store/client/src/session/seen.ts',
        find: 'known.version === version ? known.isDeleted : this.isBehind(key, version)',
        replace: 'known.version === version && known.isDeleted',
      },
    ],
    caughtBy: test(
      'test/integration/client/order.test.ts',
      'a read of the key that %s wrote throws BEHIND until it is written again',
    ),
  },
  {
    name: 'own-delete-dated-in-its-region',
    what: "A read throws BEHIND for a later write in the region that has the client's delete.",
    edits: [{ file: 'packages/store/client/src/session/seen.ts', find: ' && !hasDelete', replace: '' }],
    caughtBy: test(
      'test/integration/client/order.test.ts',
      'is read, and refuses a swap, in a region that lacks other writes of the session',
    ),
  },
  {
    name: 'own-delete-required-of-its-region',
    what: "A swap throws BEHIND for a later write in the region that has the client's delete.",
    edits: [
      {
        file: 'packages/store/client/src/dispatch/global-refusals.ts',
        find: ' || entry.known.deletedIn === life',
        replace: '',
      },
    ],
    caughtBy: test(
      'test/integration/client/order.test.ts',
      'is read, and refuses a swap, in a region that lacks other writes of the session',
    ),
  },
  {
    name: 'read-compared-with-later-write',
    what: 'A read throws BEHIND because of a write that its client made after the node had read the key.',
    edits: [
      {
        file: 'packages/store/client/src/operations/call-runner.ts',
        find: 'this.#seen.hasChangedSince(key, changeCount)',
        replace: 'this.#seen.hasChangedSince(key, changeCount + 100)',
      },
    ],
    caughtBy: test(
      'test/integration/client/order.test.ts',
      'a read that waits for its session is repeated if its client writes %s meanwhile',
    ),
  },
  {
    name: 'starting-region-lacks-session',
    what: 'A read throws BEHIND in a region that has all writes of the session, but has not caught up since it started.',
    edits: [
      {
        file: 'packages/store/client/src/dispatch/dispatcher.ts',
        find: ' && (entry.isNewToRegion || !views.node.hasAll(entry.awaited ?? []))',
        replace: '',
      },
    ],
    caughtBy: test(
      'test/integration/client/order.test.ts',
      'is read in a region that has not caught up since it started',
    ),
  },
  {
    name: 'missing-key-taken-for-deleted',
    what: 'After a local read in a region that lacks a key, the client believes that the key was deleted.',
    edits: [
      {
        file: 'packages/store/client/src/operations/call-runner.ts',
        find: 'note(key, answer, answer.behind !== true)',
        replace: 'note(key, answer, true)',
      },
    ],
    caughtBy: test(
      'test/integration/client/order.test.ts',
      'a local read in a region that lacks a key does not make the client take it for deleted',
    ),
  },
];
