import { plan, test, type PlantedBug, type TestDetector } from './lib/bug.ts';

const replica = 'packages/store/replica/src';
const scene = (title: string): TestDetector => test(`${replica}/scenes/regions/older-disks.test.ts`, title);

/** Faults of a region or node that starts from older disks (I40). */
export const olderDiskBugs: readonly PlantedBug[] = [
  {
    name: 'restart-keeps-writer',
    what: 'A region continues its dots after a restart that no other region has confirmed.',
    edits: [
      {
        file: `${replica}/state/regions/restarts.ts`,
        find: 'header.restarts?.unconfirmed.at(-1)?.writer ?? lastWriterOf(header)',
        replace: 'lastWriterOf(header)',
      },
    ],
    caughtBy: plan('mistakes-93117413'),
  },
  {
    name: 'one-region-confirms-restart',
    what: 'The first confirmation of a restart counts for all regions.',
    edits: [
      {
        file: `${replica}/regions/membership/restart-checks.ts`,
        find: 'const isByAll = silent.length === 0;',
        replace: 'const isByAll = silent.length < this.#otherRegions().length;',
      },
    ],
    caughtBy: scene('does not trust the confirmation of a region that lags'),
  },
  {
    name: 'eviction-confirms-restart',
    what: 'An evicted region need not confirm a restart.',
    edits: [
      {
        file: `${replica}/regions/membership/restart-checks.ts`,
        find: 'const isByAll = silent.length === 0;',
        replace: 'const isByAll = silent.every((region) => state.regions.isEvicted(region));',
      },
    ],
    caughtBy: scene('does not take an eviction for a confirmation'),
  },
  {
    name: 'restart-keeps-stream',
    what: 'A restarted region continues its stream, behind entries that its disks have lost.',
    edits: [
      {
        file: `${replica}/regions/region-links.ts`,
        find: 'this.beats.copies.of(region)?.items.restarts?.id',
        replace: 'this.heartbeats.of(region)?.heartbeat.origin',
      },
    ],
    caughtBy: scene("keeps its new writes apart from the lost ones that only the link's log has"),
  },
  {
    name: 'node-keeps-writer',
    what: 'A node reuses the dots of its lost quorum-less writes.',
    edits: [
      {
        file: `${replica}/offline/issued-dots.ts`,
        find: '(isHeard && isComplete)',
        replace: '(isHeard || isComplete)',
      },
    ],
    caughtBy: scene('keeps quorum-less writes apart from its lost ones'),
  },
  {
    name: 'elector-not-doubted',
    what: 'A leader trusts its log although a node with an older disk has elected it.',
    edits: [
      {
        file: `${replica}/leader/restart-gate.ts`,
        find: 'doubts.isInDoubt(node, id));',
        replace: 'doubts.isInDoubt(node, id) && raft.electors.every((one) => doubts.isInDoubt(one, id)));',
      },
    ],
    caughtBy: scene('does not remove those writes from other regions'),
  },
  {
    name: 'every-leader-doubted',
    what: 'Each election leaves a new writer ID.',
    edits: [
      {
        file: `${replica}/leader/restart-gate.ts`,
        find: 'doubts.isInDoubt(node, id));',
        replace: 'doubts.isInDoubt(node, id) || true);',
      },
    ],
    caughtBy: scene(
      'leaves no record if all regions confirm its log before its first write, or if only its leader changes',
    ),
  },
  {
    name: 'unconfirmed-report-counts',
    what: 'A region deletes an expired value before it has recovered its own renewal.',
    edits: [
      { file: `${replica}/regions/region-links.ts`, find: ' && this.restarts.isConfirmedBy(from))', replace: ')' },
    ],
    caughtBy: scene('deletes no value whose later deadline it has lost'),
  },
  {
    name: 'fork-forfeits-shares',
    what: 'The log that follows a fork does not inherit the accounts and leases.',
    edits: [
      {
        file: `${replica}/state/regions/regions.ts`,
        find: 'startNewLog(at, keptDots === null)',
        replace: 'startNewLog(at, false)',
      },
    ],
    caughtBy: scene('counts the adds and takes of both sides in a bounded counter, and can sell exactly the rest'),
  },
  {
    name: 'lost-lease-keeps-key',
    what: 'The keys of a lease are not deleted if they were written after a restart.',
    edits: [
      {
        file: `${replica}/leases/lost-leases.ts`,
        find: 'areRelated(log, origin)',
        replace: 'areRelated(log, origin) && log === origin',
      },
    ],
    caughtBy: scene('frees the keys of the leases that it has lost, and keeps the others'),
  },
  {
    name: 'copy-sells-share',
    what: 'A copied region takes from its share before any region has responded.',
    edits: [
      {
        file: `${replica}/state/regions/restarts.ts`,
        find: 'return header.restarts?.isCopy === true || regionsTo',
        replace: 'return regionsTo',
      },
    ],
    caughtBy: scene('takes again once the silent regions are evicted'),
  },
  {
    name: 'copy-votes',
    what: 'A copied node votes before it has heard from all voters.',
    edits: [
      {
        file: `${replica}/backups/restore-wait.ts`,
        find: 'this.#doubts.isCopy && !restored.isWaiting',
        replace: 'this.#doubts.isCopy && restored.isWaiting',
      },
    ],
    caughtBy: test(
      `${replica}/scenes/restore-wait.test.ts`,
      'I4: a copied directory helps to elect no leader that lacks an acknowledged write, however long it waits',
    ),
  },
  {
    name: 'copies-wait-forever',
    what: 'A majority of copies never elects a leader without the other voters.',
    edits: [
      {
        file: `${replica}/backups/restore-wait.ts`,
        find: 'const copiesWaitMs = 60_000;',
        replace: 'const copiesWaitMs = Infinity;',
      },
    ],
    caughtBy: test(
      `${replica}/scenes/restore-wait.test.ts`,
      'a majority of copied directories elects a leader after a minute without the other voter',
    ),
  },
  {
    name: 'forked-takes-not-tallied',
    what: 'The two versions of an account lose the changes of one side.',
    edits: [
      {
        file: `packages/store/crdt/src/types/bounded/forks.ts`,
        find: '|| amount === 0n) return account;',
        replace: '|| amount <= 0n) return account;',
      },
    ],
    caughtBy: test(
      'packages/store/crdt/src/types/bounded/forks.test.ts',
      'I40: both sides of a fork add up, whether or not the account was opened before it, and one region can take the whole sum',
    ),
  },
];
