import { plan, test, type PlantedBug } from './lib/bug.ts';

/** Bugs of partitions that move between nodes. */
export const placementBugs: readonly PlantedBug[] = [
  {
    name: 'earlier-life-is-heard',
    what: 'What a node acknowledged before it emptied its folder counts for it when it comes again.',
    edits: [
      {
        file: 'packages/store/replica/src/group/replica-removal.ts',
        find: 'return floor === undefined || life >= floor.life || floor.replica !== this.#replica.state.admittedAs(from);',
        replace: 'return true;',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/placement/departure.test.ts',
      'an acknowledgement that a node sent before it deleted its replica is ignored after it rejoins the group',
    ),
  },
  {
    name: 'old-holder-leaves-unasked',
    what: 'A node that is to hold a partition no more empties its folder at once, though it may still have a vote there.',
    edits: [
      {
        file: 'packages/store/replica/src/placement/places.ts',
        find: 'const isLeaving = isMember && hasState && membership.desiredRoleOf(node) === null && !isVoter(config, node);',
        replace: 'const isLeaving = isMember && hasState && membership.desiredRoleOf(node) === null;',
      },
      {
        file: 'packages/store/replica/src/replica.ts',
        find: 'if (this.receiver.clearStaging()) this.removal.requestRemoval(leader);',
        replace: 'if (this.receiver.clearStaging()) this.#events.onRemoved(this);',
      },
    ],
    caughtBy: plan('placement+keys-5695'),
  },
  {
    name: 'share-lost-is-not-applied',
    what: 'A write that was handed to a holder which is not heard of any more is called notApplied.',
    edits: [
      {
        file: 'packages/store/replica/src/requests/forwarding/request-forwarder.ts',
        find: `progress.isSent = true;
    this.#parts.subRequests.send({`,
        replace: 'this.#parts.subRequests.send({',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/placement/hinted-handoff.test.ts',
      'reports a write as undecided if a replica committed it but the response was lost',
    ),
  },
  {
    name: 'kept-write-forgotten-unasked',
    what: 'A node lets go of a write that it took for absent holders as soon as any other node has it, and so does that one.',
    edits: [
      {
        file: 'packages/store/replica/src/placement/places.ts',
        find: 'const replica = pending.count === 0 ? null : this.reachableReplicaOf(id);',
        replace: `for (const held of [...pending.all()]) if ([...this.#nodeContext.connected].some((node) => held.isHeldBy(node)))
      pending.release(held.write.op.dot);
    const replica = pending.count === 0 ? null : this.reachableReplicaOf(id);`,
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/placement/hinted-handoff.test.ts',
      'accepts and serves quorum-less writes at every other node, and promotes each once when the replicas are back',
    ),
  },
  {
    name: 'split-copy-misses-writes',
    what: 'What is written to a key after it was copied for the half that goes is not copied again.',
    edits: [
      {
        file: 'packages/store/replica/src/state/splits/split-copy.ts',
        find: 'for (const name of this.#changed) this.#copy(name, null);',
        replace: "for (const name of this.#changed) if (!name.includes('/k/')) this.#copy(name, null);",
      },
    ],
    caughtBy: plan('splits+keys-1'),
  },
  {
    name: 'split-leaves-pending-behind',
    what: 'Writes that are pending when a partition splits stay with the half that keeps its number.',
    edits: [
      {
        file: 'packages/store/replica/src/splits/splits.ts',
        find: 'half.pending.inherit(parent.pending);',
        replace: '',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/placement/splits.test.ts',
      'applies each concurrent write once, whether consistent or quorum-less',
    ),
  },
  {
    name: 'split-forgets-sessions',
    what: 'The half that goes begins without the sessions of clients.',
    edits: [
      {
        file: 'packages/store/replica/src/state/splits/split-copy.ts',
        find: "new Set('GHIJKLMNPTYcrxzeytagvdw')",
        replace: "new Set('Geytagvdw')",
      },
    ],
    caughtBy: test('packages/store/replica/src/scenes/idempotency.test.ts', 'is remembered by both halves of a split'),
  },
  {
    name: 'sole-survivor-forces-split',
    what: 'A node that still runs with --sole-survivor becomes the only voter of each partition that a later split creates.',
    edits: [
      {
        file: 'packages/store/replica/src/group/open-group.ts',
        find: 'if (isSoleVoter && !isMissing',
        replace: 'if ((isSoleVoter || options.isSoleVoter === true) && !isMissing',
      },
    ],
    caughtBy: plan('survivors+splits+keys-33168784'),
  },
];
