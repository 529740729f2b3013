import { plan, type PlantedBug } from './lib/bug.ts';

/** Bugs that show only when renewals wait, or nodes are slow. */
export const loadBugs: readonly PlantedBug[] = [
  {
    name: 'renewal-answered-before-commit',
    what: 'The leader responds to the renewal of a live lease when it queues the command, instead of after the commit.',
    edits: [
      {
        file: 'packages/store/replica/src/leases/renewals.ts',
        find: '    this.#queue.push(waiting);',
        replace: `    const renewed = this.#replica.isLeader ? this.#replica.state.leases.findLive(leases[0] ?? '') : null;
    if (renewed !== null) respond(waiting, [{ kind: 'lease', ttlMs: renewed.ttlMs }]);
    this.#queue.push(renewed === null ? waiting : { ...waiting, caller: { open: true, answer: () => {} } });`,
      },
    ],
    caughtBy: plan('load-465'),
  },
  {
    name: 'expiry-overtakes-renewal',
    what: 'A renewal waits for others although its lease is about to expire, and the expiry does not take it along.',
    edits: [
      {
        file: 'packages/store/replica/src/leases/renewal-wait.ts',
        find: 'const remainingShareMin = 0.4;',
        replace: 'const remainingShareMin = 0;',
      },
      {
        file: 'packages/store/replica/src/leader/retention-schedule.ts',
        find: 'if (command !== null) proposals.proposeOwn(command);',
        replace: 'if (command !== null) proposals.proposeTogether([command]);',
      },
    ],
    caughtBy: plan('load-880120'),
  },
  {
    name: 'slow-leader-always-resigns',
    what: 'A leader whose disk is slow resigns, although no other voter has a faster one.',
    edits: [
      {
        file: 'packages/store/replica/src/group/disk-failover.ts',
        find: 'match >= index && recentActive',
        replace: 'match + index >= 0 && recentActive',
      },
    ],
    caughtBy: plan('load-465'),
  },
  {
    name: 'client-abandons-accepted-dials',
    what: 'A client gives up a dial that a paused node has accepted after a second, and dials again.',
    edits: [
      {
        file: 'packages/store/client/src/connection/keepalive.ts',
        find: 'export const acceptedDialMs = 20_000;',
        replace: 'export const acceptedDialMs = 1_000;',
      },
    ],
    caughtBy: plan('load-465'),
  },
];
