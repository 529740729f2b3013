import { tests, votingRegions, type PlantedBug } from './lib/bug.ts';

/** Bugs that break I20. */
export const lockBugs: readonly PlantedBug[] = [
  {
    name: 'eviction-frees-votes',
    what: 'An eviction deletes the votes of the evicted region, which still counts as a voter.',
    edits: [
      {
        file: 'packages/replica/src/writes/lost-leases.ts',
        find: 'globalVoteKey.test(key) ? null',
        replace: "globalVoteKey.test('') ? null",
      },
    ],
    bench: tests('packages/replica/src/scenes/regions/leases.test.ts'),
  },
  {
    name: 'global-token-not-read',
    what: 'A new holder of a global lock does not continue from the tokens that its majority has stored.',
    edits: [
      {
        file: 'packages/recipes/src/global/vote.ts',
        find: 'this.#owner.sawToken(highestToken(tokens.values));',
        replace: '',
      },
    ],
    bench: votingRegions,
  },
  {
    name: 'global-lock-outlives-majority',
    what: 'A holder keeps a global lock for as long as any one region renews its vote.',
    edits: [
      {
        file: 'packages/recipes/src/global/ballot.ts',
        find: 'lasting.length >= set.majority &&',
        replace: 'lasting.length >= (this.hasWon ? 1 : set.majority) &&',
      },
    ],
    bench: votingRegions,
  },
];
