import { test, type PlantedBug } from './lib/bug.ts';

/** Bugs that break I20. */
export const lockBugs: readonly PlantedBug[] = [
  {
    name: 'eviction-frees-votes',
    what: 'An eviction deletes the votes of the evicted region, which still counts as a voter.',
    edits: [
      {
        file: 'packages/store/replica/src/leases/lost-leases.ts',
        find: 'globalVoteKey.test(key) ? null',
        replace: "globalVoteKey.test('') ? null",
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/leases.test.ts',
      'I20: stays after the eviction if it is a vote for a global lock',
    ),
  },
  {
    name: 'global-token-not-read',
    what: 'A new holder of a global lock does not continue from the tokens that its majority has stored.',
    edits: [
      {
        file: 'packages/store/recipes/src/global/vote.ts',
        find: 'this.#owner.sawToken(highestToken(tokens.values));',
        replace: '',
      },
    ],
    caughtBy: test(
      'packages/verification/simulator/src/voters/lock-scenarios.test.ts',
      'I20: continues from the stored fencing token, even if that is ahead of every clock',
    ),
  },
  {
    name: 'global-lock-outlives-majority',
    what: 'A holder keeps a global lock for as long as any one region renews its vote.',
    edits: [
      {
        file: 'packages/store/recipes/src/global/ballot.ts',
        find: 'lasting.length >= set.majority &&',
        replace: 'lasting.length >= (this.hasWon ? 1 : set.majority) &&',
      },
    ],
    caughtBy: test(
      'packages/verification/simulator/src/voters/lock-scenarios.test.ts',
      "moves to one of two contenders within its TTL plus 2 s after its holder's region is cut off (seed %i)",
    ),
  },
];
