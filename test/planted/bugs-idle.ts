import { plan, type PlantedBug } from './lib/bug.ts';

/** Bugs that show only after a time with nothing but renewals and watches. */
export const idleBugs: readonly PlantedBug[] = [
  {
    name: 'follower-sleeps-through-request',
    what: 'A quiet follower forwards a write without waking, so it notices a frozen leader late.',
    edits: [
      {
        file: 'packages/store/replica/src/requests/wake-stage.ts',
        find: '      replica.quiet.wake();',
        replace: '      if (replica.isLeader || isLocalRead(open.request.operation)) replica.quiet.wake();',
      },
      {
        file: 'packages/store/replica/src/replica.ts',
        find: 'if (!this.#isActive) return;',
        replace: 'if (!this.#isActive || !this.isLeader) return;',
      },
    ],
    caughtBy: plan('idle-57488403'),
  },
  {
    name: 'lease-ends-early-after-restart',
    what: 'A restarted node takes the expiry of a lease from its grant, and not from its last renewal.',
    edits: [
      {
        file: 'packages/store/replica/src/state/leases/expiry-table.ts',
        find: '      for (const lease of page.leases) this.#pageOfLease.set(lease, page);',
        replace: '',
      },
    ],
    caughtBy: plan('idle-314500'),
  },
];
