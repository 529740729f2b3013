import { test, type PlantedBug } from './lib/bug.ts';

const replica = 'packages/store/replica/src';
const client = 'packages/store/client/src';
const ordering = `${replica}/global/ordering.test.ts`;
const budgets = `${replica}/global/budgets.test.ts`;
const applications = 'test/integration/global/one-winner.test.ts';

/** Bugs in how global and ordinary writes share a key (I3), and in how a condition gets one winner (I38). */
export const oneWinnerBugs: readonly PlantedBug[] = [
  {
    name: 'commit-stamped-by-holder',
    what: "A commit takes the holder's time, and so undoes a later set.",
    edits: [
      {
        file: `${replica}/global/batch.ts`,
        find: 'requested === undefined\n',
        replace: "requested === undefined || key !== ''\n",
      },
    ],
    caughtBy: test(ordering, "a %s wins %i ms later, with the holder's clock %i ms ahead"),
  },
  {
    name: 'commit-drops-request-time',
    what: 'A commit is stamped just above the replaced version, so an old set overwrites it.',
    edits: [
      {
        file: `${replica}/global/stamps.ts`,
        find: 'stampMax(requested, afterExpiryOf(header.collected))',
        replace: 'stampMax(stored === null ? requested : header.collected, afterExpiryOf(header.collected))',
      },
    ],
    caughtBy: test(ordering, 'an old set from a cut-off region does not overwrite a new swap'),
  },
  {
    name: 'commit-below-collected',
    what: 'A create can get a version below a collected delete.',
    edits: [
      {
        file: `${replica}/global/stamps.ts`,
        find: 'stampMax(requested, afterExpiryOf(header.collected))',
        replace: 'header.applied > 0 ? requested : header.collected',
      },
    ],
    caughtBy: test(ordering, 'a create gets a version above a collected delete, although its request is older'),
  },
  {
    name: 'request-without-base',
    what: 'The holder evaluates a request before it has the value that its region had.',
    edits: [
      {
        file: `${replica}/state/global/commands.ts`,
        find: '...(current && { base:',
        replace: "...(current && key === '' && { base:",
      },
    ],
    caughtBy: test(ordering, 'the holder waits for a value that the region has read'),
  },
  {
    name: 'request-overtakes-prepared',
    what: 'A request does not wait for a prepared transaction of its key.',
    edits: [
      { file: `${replica}/state/transactions/lock-request.ts`, find: 'reads: [write.key]', replace: 'reads: []' },
    ],
    caughtBy: test(ordering, 'a request follows one that is acknowledged, but only prepared in its partition'),
  },
  {
    name: 'promotion-not-lifted',
    what: 'An old pending write that is promoted beside an open request loses to its commit.',
    edits: [
      {
        file: `${replica}/state/values/values.ts`,
        find: 'return isWinner ? stampMax(',
        replace: "return isWinner && key === '' ? stampMax(",
      },
    ],
    caughtBy: test(ordering, 'an old pending write that is promoted before the commit arrives stays'),
  },
  {
    name: 'condition-ignores-open-request',
    what: 'A regional condition is decided on a value that an open request may have replaced.',
    edits: [
      {
        file: `${replica}/state/global/dependent-commands.ts`,
        find: 'open.isEmpty ? null :',
        replace: "open.isEmpty || command.kind !== 'program' ? null :",
      },
    ],
    caughtBy: test(ordering, 'a regional %s waits for the open request, unlike a read and a set of another key'),
  },
  {
    name: 'expired-read-ignores-open-request',
    what: 'A read finds a value expired although a swap has replaced it in time.',
    edits: [
      {
        file: `${replica}/reads/key-reads.ts`,
        find: 'const names = open.namesOf(key);',
        replace: "const names = open.namesOf('');",
      },
    ],
    caughtBy: test(ordering, 'a read that finds the value expired waits for the swap that has replaced it in time'),
  },
  {
    name: 'open-request-never-ends',
    what: 'Nobody repeats an open request whose caller has left.',
    edits: [
      {
        file: `${replica}/global/orphans.ts`,
        find: 'const orphanedMs = 10_000;',
        replace: 'const orphanedMs = Infinity;',
      },
    ],
    caughtBy: test(ordering, 'is repeated by its leader after ten seconds, and leaves no record'),
  },
  {
    name: 'delete-collected-before-commit',
    what: 'A tombstone is collected while an older request of its key is open.',
    edits: [
      { file: `${replica}/state/global/open-requests.ts`, find: 'openedMs - 1)', replace: 'openedMs + Infinity)' },
    ],
    caughtBy: test(ordering, 'a delete that follows an open request is not collected before the commit arrives'),
  },
  {
    name: 'refusal-shows-unknown-write',
    what: 'A refusal shows a write that a later read in its region does not find.',
    edits: [
      {
        file: `${replica}/global/call.ts`,
        find: 'if (hasShown()) return;',
        replace: "if (hasShown() || this.key !== '') return;",
      },
    ],
    caughtBy: test(ordering, "a refusal waits until its region has the third region's write that it shows"),
  },
  {
    name: 'second-step-deletes-later-create',
    what: 'The second step of a delete removes a global create that began after its first.',
    edits: [{ file: `${replica}/requests/second-step.ts`, find: 'missedAt) >= 0;', replace: 'missedAt) === 0;' }],
    caughtBy: test(ordering, 'the second step of a delete spares a create that began after its first'),
  },
  {
    name: 'late-write-applied',
    what: 'A global write is applied after its own deadline.',
    edits: [{ file: `${replica}/global/batch.ts`, find: '?? Infinity) <= timeMs)', replace: '?? Infinity) <= 0)' }],
    caughtBy: test(ordering, 'a %s whose deadline has passed in a cut writes nothing'),
  },
  {
    name: 'read-ignores-open-proposal',
    what: 'A global read misses a write whose commit was lost with its holder.',
    edits: [
      {
        file: `${replica}/global/call.ts`,
        find: 'state.values.global.proposalEndOf(era, this.key);',
        replace: "state.values.global.proposalEndOf(era, '');",
      },
    ],
    caughtBy: test(
      ordering,
      'a global read finds a write whose commit was lost with the holder, and every other read follows',
    ),
  },
  {
    name: 'named-regions-skip-exchange',
    what: 'A swap that names regions responds before they have its commit.',
    edits: [
      {
        file: `${replica}/global/call.ts`,
        find: 'const isFast = waitsFor === 1 &&',
        replace: 'const isFast = waitsFor !== 0 &&',
      },
    ],
    caughtBy: test(ordering, "a swap with regions: '%s' responds only when a majority has its commit"),
  },
  {
    name: 'holder-ignores-traffic',
    what: 'The ballot stays in a region that does not use it.',
    edits: [{ file: `${replica}/global/proposer.ts`, find: 'ownCountMin: 14', replace: 'ownCountMin: 17' }],
    caughtBy: test(ordering, 'the ballot follows the traffic, but two busy regions do not duel'),
  },
  {
    name: 'log-decides-unscoped-condition',
    what: 'The state machine decides an unscoped condition although it knows a second region.',
    edits: [
      {
        file: `${replica}/state/global/scope.ts`,
        find: 'header.regions.size > 0',
        replace: 'header.regions.size > 9',
      },
    ],
    caughtBy: test(ordering, 'the log refuses an unscoped %s that a lagging node has admitted'),
  },
  {
    name: 'new-region-decides-early',
    what: 'A new region decides before it has what the first one decided alone.',
    edits: [{ file: `${replica}/global/proposer.ts`, find: 'return since > 0 ||', replace: 'return since >= 0 ||' }],
    caughtBy: test(ordering, 'the new region decides nothing before it has what the first one decided alone'),
  },
  {
    name: 'outcomes-dropped-at-once',
    what: 'Under pressure, an outcome is dropped before five minutes have passed.',
    edits: [{ file: `${replica}/global/retention.ts`, find: 'nowMs - plainKeepMsMin', replace: 'nowMs' }],
    caughtBy: test(
      budgets,
      'stay for five minutes, and a later duplicate is not applied, also by a holder that caught up by anti-entropy',
    ),
  },
  {
    name: 'budget-refuses-renewal',
    what: 'A full budget of outcomes refuses the renewal of a lock.',
    edits: [
      {
        file: `${replica}/requests/outcome-budgets.ts`,
        find: '|| continuesLock(operation))',
        replace: '|| (continuesLock(operation) && id === undefined))',
      },
    ],
    caughtBy: test(
      budgets,
      'block writes for at most eleven minutes after a flood whose clock is ahead, and end no lock and no idempotency key',
    ),
  },
  {
    name: 'token-takes-whole-budget',
    what: 'One token can use up the budget of idempotency keys.',
    edits: [
      {
        file: `${replica}/requests/outcome-budgets.ts`,
        find: 'const partsPerBudget = 64;',
        replace: 'const partsPerBudget = 1;',
      },
    ],
    caughtBy: test(budgets, 'one token cannot use up the budget of idempotency keys'),
  },
  {
    name: 'passed-turn-is-renewed',
    what: 'A region that has let its turn pass gets a new one.',
    edits: [
      { file: `${replica}/global/turns.ts`, find: 'contest.passedMs.set(contest.turn.region, monoMs);', replace: '' },
    ],
    caughtBy: test(
      budgets,
      'a region that lets its turn pass gets no new one, so its outdated swaps do not slow a key down',
    ),
  },
  {
    name: 'regional-condition-fails-over',
    what: 'A regional condition follows its client to another region.',
    edits: [
      { file: `${client}/operations/scopes.ts`, find: "scope === 'region' ? 'home' : 'usual'", replace: "'usual'" },
    ],
    caughtBy: test(applications, 'a regional swap does not fail over'),
  },
  {
    name: 'moved-condition-ignores-session',
    what: "A swap that has moved is decided without its client's last write.",
    edits: [
      {
        file: `${replica}/global/call.ts`,
        find: 'if (!request.isBehind || !lacks()) return null;',
        replace: 'if (request.isBehind || !lacks()) return null;',
      },
    ],
    caughtBy: test(
      applications,
      'it fails with BEHIND if the other region lacks a set of its client, even one that was not awaited',
    ),
  },
];
