import { test, type PlantedBug } from './lib/bug.ts';

const replica = 'packages/store/replica/src';
const client = 'packages/store/client/src';
const api = 'packages/store/api/src';
const recipes = 'packages/store/recipes/src';
const cli = 'packages/apps/cli/src';
const calls = `${replica}/global/calls.test.ts`;
const failover = `${client}/failover/global.test.ts`;
const ordering = `${replica}/global/ordering.test.ts`;
const budgets = `${replica}/global/budgets.test.ts`;
const locks = `${replica}/global/locks.test.ts`;
const commands = 'test/integration/global/cli.test.ts';
const learning = `${replica}/global/learning.test.ts`;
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
  {
    name: 'default-condition-is-regional',
    what: 'A condition without a scope is decided in its region.',
    edits: [
      {
        file: `${client}/operations/scopes.ts`,
        find: "choice.clientScope === 'region' ? 'region' : null",
        replace: "choice.clientScope === 'global' ? null : 'region'",
      },
    ],
    caughtBy: test(applications, '%s has one winner'),
  },
  {
    name: 'two-keys-decided-globally',
    what: 'A transaction that tests one key and writes another passes for a swap.',
    edits: [{ file: `${api}/global.ts`, find: 'key === write.key)', replace: "key !== '')" }],
    caughtBy: test(applications, 'a transaction on two keys is refused, and names the option that allows it'),
  },
  {
    name: 'undecided-swap-suggests-region',
    what: "The error of a swap that may still be applied suggests `scope: 'region'`.",
    edits: [
      {
        file: `${client}/dispatch/dispatcher.ts`,
        find: "settlement.outcome === 'notApplied') ??",
        replace: 'true) ??',
      },
    ],
    caughtBy: test(
      applications,
      'a swap that was open when the cut began is undecided, and does not suggest its region',
    ),
  },
  {
    name: 'own-conditions-lack-scope',
    what: "Skerry's own conditions take the default scope, and so fail during a cut.",
    edits: [{ file: `${client}/operations/scopes.ts`, find: "'current' as Scope", replace: 'undefined as never' }],
    caughtBy: test(applications, 'history 13: a rollback, a purge and an apply work in a cut-off region'),
  },
  {
    name: 'request-leaves-clock',
    what: 'A request does not raise the clock of its region, so a later write can get a lower timestamp.',
    edits: [
      {
        file: `${replica}/state/global/commands.ts`,
        find: '(header.clock = values.nextStamp())',
        replace: 'values.nextStamp()',
      },
    ],
    caughtBy: test(ordering, 'a set wins during a cut, after the region has restarted with a slower clock'),
  },
  {
    name: 'commit-below-expiry',
    what: 'A commit is stamped below the expiry of the value that it replaces.',
    edits: [
      {
        file: `${replica}/global/stamps.ts`,
        find: 'mayBeSwept ? afterExpiryOf(version)',
        replace: 'mayBeSwept && stepsPerWrite < 0 ? afterExpiryOf(version)',
      },
    ],
    caughtBy: test(
      ordering,
      'the expiry of the replaced value does not remove a swap from a region with a slower clock',
    ),
  },
  {
    name: 'open-request-outlives-horizon',
    what: 'An open request stays after the horizon has passed it.',
    edits: [
      {
        file: `${replica}/global/orphans.ts`,
        find: 'if (ending.length === 0 ||',
        replace: 'if (ending.length >= 0 ||',
      },
    ],
    caughtBy: test(ordering, 'ends after the horizon has passed it'),
  },
  {
    name: 'expire-ignores-open-request',
    what: '`expire` gives its deadline to a value that an open request may have replaced.',
    edits: [
      {
        file: `${replica}/state/global/dependent-commands.ts`,
        find: " || command.kind === 'setDeadline'",
        replace: '',
      },
    ],
    caughtBy: test(ordering, '`expire` waits for a swap, and gives its deadline to the new value'),
  },
  {
    name: 'waiting-txn-locks-keys',
    what: 'A transaction across partitions locks its keys against blind writes while it waits for an open request.',
    edits: [
      {
        file: `${replica}/requests/open-request-waits.ts`,
        find: 'if (request.id?.retry !== false)',
        replace: 'if (request.id?.retry !== true)',
      },
    ],
    caughtBy: test(
      ordering,
      'with a condition fails at once without a majority, and keeps no other key from being set',
    ),
  },
  {
    name: 'blocked-write-waits-in-vain',
    what: 'A regional condition waits for an open request although its region hears no majority.',
    edits: [
      {
        file: `${replica}/global/global-calls.ts`,
        find: 'reviewBlocked(missingMajority(replica, view))',
        replace: 'reviewBlocked(missingMajority(replica, view) && null)',
      },
    ],
    caughtBy: test(ordering, 'a regional swap fails at once without a majority, and names the open request'),
  },
  {
    name: 'condition-stays-without-majority',
    what: 'A global call stays in a region that hears no majority.',
    edits: [
      {
        file: `${client}/dispatch/dispatcher.ts`,
        find: 'mayLeaveRegion(entry) ?',
        replace: 'entry.request.mayMove === undefined ?',
      },
    ],
    caughtBy: test(applications, 'a swap leaves a region without a majority, also after a global write of its key'),
  },
  {
    name: 'rebuilt-region-ends-call',
    what: 'A global call fails in a region that was rebuilt empty, although others could serve it.',
    edits: [
      {
        file: `${client}/dispatch/global-refusals.ts`,
        find: "(code === 'NO_MAJORITY' || code === 'UPGRADE_FIRST')",
        replace: "code === 'NO_MAJORITY'",
      },
    ],
    caughtBy: test(failover, 'leaves a region that was rebuilt empty and knows no voters yet'),
  },
  {
    name: 'outcomes-dropped-without-pressure',
    what: 'Outcomes are dropped early although half of their budget is free.',
    edits: [
      {
        file: `${replica}/global/retention.ts`,
        find: '2 * bytes >= nodeContext',
        replace: '2e9 * bytes >= nodeContext',
      },
    ],
    caughtBy: test(budgets, 'stay for the whole retention while they take less than half of their budget'),
  },
  {
    name: 'early-horizon-admits-duplicate',
    what: 'A holder evaluates a duplicate whose outcome was dropped early.',
    edits: [
      {
        file: `${replica}/state/global/outcomes.ts`,
        find: 'return timeMs <= this.horizonMs(true);',
        replace: 'return timeMs <= this.horizonMs(false);',
      },
    ],
    caughtBy: test(
      budgets,
      'stay for five minutes, and a later duplicate is not applied, also by a holder that caught up by anti-entropy',
    ),
  },
  {
    name: 'budget-refuses-release',
    what: 'A full budget of outcomes refuses the release of a lock.',
    edits: [
      { file: `${api}/conditions.ts`, find: "?? 'acquire') !== 'acquire'", replace: "?? 'acquire') === 'renew'" },
    ],
    caughtBy: test(budgets, 'fill the gauge, and then keep no lock from being released or from expiring'),
  },
  {
    name: 'future-id-accepted',
    what: 'An ID that is far ahead is accepted, so its outcome uses the budget until then.',
    edits: [
      {
        file: `${replica}/global/admission.ts`,
        find: 'aheadMsMax = plainKeepMsMin;',
        replace: 'aheadMsMax = 1e6 * plainKeepMsMin;',
      },
    ],
    caughtBy: test(
      calls,
      'is refused if its ID is over five minutes ahead, and so is a ticket with a key that is too long',
    ),
  },
  {
    name: 'refusal-stores-large-value',
    what: 'A refusal stores and sends a large value.',
    edits: [
      { file: `${replica}/global/batch.ts`, find: 'refusedBytesMax = 256;', replace: 'refusedBytesMax = Infinity;' },
    ],
    caughtBy: test(calls, 'shows a large value in a refusal without storing or sending it'),
  },
  {
    name: 'response-waits-for-exchange',
    what: 'A default swap waits for the last exchange, and so takes two round trips.',
    edits: [
      {
        file: `${replica}/global/call.ts`,
        find: 'if (isFast && writer',
        replace: 'if (isFast && sequence < 0 && writer',
      },
    ],
    caughtBy: test(applications, 'a swap and a lock take one, whichever region holds the ballot'),
  },
  {
    name: 'requester-waits-for-holder',
    what: "A region waits for the holder's commit of a batch that it knows to be decided.",
    edits: [
      {
        file: `${replica}/global/proposer.ts`,
        find: 'decided !== null && this.#mayLead',
        replace: 'decided !== null && !this.#mayLead',
      },
    ],
    caughtBy: test(applications, 'a swap and a lock take one, whichever region holds the ballot'),
  },
  {
    name: 'accepted-below-promise',
    what: 'A region accepts a proposal although it has promised a higher ballot.',
    edits: [
      {
        file: `${replica}/regions/voters/position-reports.ts`,
        find: 'compareBallots(ballot, mark.promised) !== 0',
        replace: 'compareBallots(ballot, mark.promised) > 0',
      },
    ],
    caughtBy: test(learning, 'a region that has promised a higher ballot does not accept the proposal'),
  },
  {
    name: 'acceptance-of-other-voters',
    what: 'An acceptance counts under another version of the voter set.',
    edits: [{ file: `${replica}/global/learner.ts`, find: 'version === setVersion', replace: 'version >= setVersion' }],
    caughtBy: test(learning, 'an acceptance of %s decides nothing'),
  },
  {
    name: 'acceptance-of-other-proposal',
    what: 'An acceptance of an earlier proposal counts for the open one.',
    edits: [
      {
        file: `${replica}/global/learner.ts`,
        find: 'compareRanks(mark.proposal, proposal) === 0',
        replace: 'compareRanks(mark.proposal, proposal) <= 0',
      },
    ],
    caughtBy: test(learning, 'an acceptance of %s decides nothing'),
  },
  {
    name: 'every-requester-commits',
    what: 'Each region with a call in a batch logs all of its commits.',
    edits: [{ file: `${replica}/global/learner.ts`, find: 'areOwn.every(Boolean)', replace: 'areOwn.some(Boolean)' }],
    caughtBy: test(learning, 'the holder alone commits a batch of several regions'),
  },
  {
    name: 'founders-choose-no-era',
    what: 'The first voters get no era, so the first swap needs a ballot for one.',
    edits: [
      {
        file: `${replica}/regions/voters/voter-changes.ts`,
        find: '!this.#parts.view.awaitsFinalization && { era',
        replace: 'voters.length === 0 && { era',
      },
    ],
    caughtBy: test(
      `${replica}/global/eras.test.ts`,
      'exist only in a cluster from 0.8, because new founders choose one with their set',
    ),
  },
  {
    name: 'scope-refusal-hides-duplicate',
    what: 'The retry of a swap that its region applied alone is refused definitely once a second region has joined.',
    edits: [
      {
        file: `${replica}/requests/serve-stage.ts`,
        find: "if (id?.retry !== true) return { code: 'SCOPE_REQUIRED'",
        replace: "if (id === undefined || id.sequence > 0) return { code: 'SCOPE_REQUIRED'",
      },
    ],
    caughtBy: test(ordering, 'the retry of an unscoped swap gets its first result, and a new one is refused for good'),
  },
  {
    name: 'outdated-scope-not-repeated',
    what: 'A client fails a swap that it sent before it knew of a second region.',
    edits: [
      {
        file: `${client}/dispatch/global-refusals.ts`,
        find: 'request.isGlobal === true || globalCallProblem',
        replace: 'request.isGlobal !== true || globalCallProblem',
      },
    ],
    caughtBy: test(failover, 'replaces an unscoped swap that its region refuses because a second region has joined'),
  },
  {
    name: 'conditions-global-before-finalization',
    what: 'An upgraded cluster refuses regional conditions before it is finalized.',
    edits: [
      { file: `${replica}/regions/voters/voter-view.ts`, find: '> 0 && !this.awaitsFinalization;', replace: '> 0;' },
    ],
    caughtBy: test(ordering, 'an upgraded cluster decides an unscoped swap in its region until it is finalized'),
  },
  {
    name: 'unmet-region-decides-condition',
    what: "A region decides an unscoped condition before it has learned its peers' version.",
    edits: [
      {
        file: `${replica}/requests/serve-stage.ts`,
        find: 'this.#parts.voters.view.hasGlobalConditions || ',
        replace: '',
      },
    ],
    caughtBy: test(ordering, 'a new region that has not met its peers decides no unscoped swap'),
  },
  {
    name: 'update-trusts-local-value',
    what: '`update` returns an outdated value that its change leaves as it is.',
    edits: [{ file: `${recipes}/update.ts`, find: "read(isGlobal ? { regions: 'global' } : {})", replace: 'read({})' }],
    caughtBy: test(applications, 'does not trust an outdated value that its change leaves as it is'),
  },
  {
    name: 'base-trusts-dot',
    what: 'The holder takes the dot of a value for its base, although it has an older version of that value.',
    edits: [
      {
        file: `${replica}/state/global/key-state.ts`,
        find: 'if (value !== null) return',
        replace: 'if (value !== null && (wanted.dot === null || !seen.has(wanted.dot))) return',
      },
    ],
    caughtBy: test(ordering, 'the holder waits for a new deadline of the value, although it has the dot of that value'),
  },
  {
    name: 'ballot-stays-with-lagging-holder',
    what: 'The ballot stays with a holder that is heard, although it never gets the base of a request.',
    edits: [
      {
        file: `${replica}/global/proposer.ts`,
        find: 'isHeard ? turnRetriesMax * retryMs',
        replace: 'isHeard ? Infinity * turnRetriesMax',
      },
    ],
    caughtBy: test(ordering, "the ballot moves if the holder does not get a third region's write"),
  },
  {
    name: 'global-write-causes-behind',
    what: "A swap that has moved fails with BEHIND because of its client's global write.",
    edits: [
      {
        file: `${client}/session/seen.ts`,
        find: 'known === undefined || known.isGlobal === true',
        replace: 'known === undefined',
      },
    ],
    caughtBy: test(
      applications,
      "it does not fail with BEHIND after its client's global delete, whatever that client's clock read",
    ),
  },
  {
    name: 'client-time-never-corrected',
    what: 'A node does not tell a client whose clock is off the time of a majority.',
    edits: [
      {
        file: `${replica}/global/admission.ts`,
        find: 'isCurrentCaller !== true ||',
        replace: 'isCurrentCaller !== false ||',
      },
    ],
    caughtBy: test(applications, "a swap is decided although its client's clock is off by %i ms"),
  },
  {
    name: 'gauge-omits-global-outcomes',
    what: 'The gauge of the budgets ignores the outcomes without an idempotency key.',
    edits: [
      {
        file: `${replica}/status/metrics.ts`,
        find: 'plainOutcomeBytes(replicas) / globalOutcomeBytesMax',
        replace: '0 / globalOutcomeBytesMax',
      },
    ],
    caughtBy: test(budgets, 'fill the gauge, and then keep no lock from being released or from expiring'),
  },
  {
    name: 'full-outcomes-retried',
    what: 'A client retries a write although the outcomes have filled their budget.',
    edits: [
      {
        file: `${client}/dispatch/call.ts`,
        find: "  'PENDING_FULL',\n",
        replace: "  'PENDING_FULL',\n  'OUTCOMES_FULL',\n",
      },
      {
        file: `${client}/dispatch/call.ts`,
        find: "code === 'STOPPING') return true;",
        replace: "code === 'STOPPING' || code === 'OUTCOMES_FULL') return true;",
      },
    ],
    caughtBy: test(failover, 'is not retried if the outcomes have filled their budget'),
  },
  {
    name: 'oversized-update-fails-batch',
    what: 'A result that is too large fails every `update` that shares its swap.',
    edits: [{ file: `${recipes}/update.ts`, find: "'VALUE_TOO_LARGE', ", replace: '' }],
    caughtBy: test(applications, 'a result that is too large fails only its own update'),
  },
  {
    name: 'lost-quorum-blames-others',
    what: 'The timeout in a region without a quorum blames the other regions.',
    edits: [
      {
        file: `${replica}/global/majority.ts`,
        find: 'if (!replica.canPropose) return',
        replace: 'if (!replica.canPropose && set.version < 0) return',
      },
    ],
    caughtBy: test(applications, 'blames no other region if its own has no quorum'),
  },
  {
    name: 'timeout-omits-rebuilt-voters',
    what: 'A timeout does not name the voters that have not counted since their rebuild.',
    edits: [
      {
        file: `${replica}/global/call.ts`,
        find: 'voters.view.missingVotes)',
        replace: 'voters.view.missingVotes && null)',
      },
    ],
    caughtBy: test(applications, 'names the voters that do not count after a majority was rebuilt'),
  },
  {
    name: 'lock-ignores-value',
    what: 'A global lock is acquired although its key has a value, such as that of a regional lock.',
    edits: [
      {
        file: `${replica}/global/batch.ts`,
        find: ' && current === null && lock === null',
        replace: ' && lock === null',
      },
    ],
    caughtBy: test(applications, 'excludes a regional lock of its name and is excluded by one, and the tokens rise'),
  },
  {
    name: 'lock-waiter-only-watches',
    what: 'A waiter misses a lock that ends without a change of its key.',
    edits: [{ file: `${recipes}/global.ts`, find: 'Math.min(ttlMs / 3, retryMsMax)', replace: '1_000 * retryMsMax' }],
    caughtBy: test(applications, 'goes to a waiter when it ends without a change of its key'),
  },
  {
    name: 'lock-before-finalization',
    what: 'A global lock is not refused before the upgrade is finalized.',
    edits: [
      {
        file: `${replica}/global/admission.ts`,
        find: "(operation.kind !== 'txn' && lockStepOf(operation) === null)) return null;",
        replace: "lockStepOf(operation) !== null || operation.kind !== 'txn') return null;",
      },
    ],
    caughtBy: test(locks, 'allows the votes of the old lock until it is finalized, and the new lock one TTL later'),
  },
  {
    name: 'lock-record-never-collected',
    what: 'The record of a lock that has ended stays forever.',
    edits: [
      {
        file: `${replica}/state/values/values.ts`,
        find: '    this.tombstones.add(key, value, { clusterMs,',
        replace: '    if (!isLockRecordKey(key)) this.tombstones.add(key, value, { clusterMs,',
      },
    ],
    caughtBy: test(locks, 'ends one TTL after its last renewal, and leaves nothing after the retention'),
  },
  {
    name: 'last-log-is-regional',
    what: '`getLastLog` advances its position in one region, so several regions get the same records.',
    edits: [
      {
        file: `${recipes}/last-log.ts`,
        find: 'after, stored, options)',
        replace: "after, stored, { ...options, scope: 'region' })",
      },
    ],
    caughtBy: test(applications, '%s has one winner'),
  },
  {
    name: 'http-condition-is-regional',
    what: 'An HTTP condition without a scope is decided in its region.',
    edits: [
      {
        file: 'packages/apps/server/src/http/dispatcher.ts',
        find: "const { scope = 'default' } = parameters;",
        replace: "const { scope = 'region' } = parameters;",
      },
    ],
    caughtBy: test(
      'packages/apps/server/src/http/global.test.ts',
      'a conditional PUT with "%s", where conditions are global: %s',
    ),
  },
  {
    name: 'cli-condition-is-regional',
    what: 'A command without --scope decides its condition in the home region.',
    edits: [
      {
        file: `${cli}/shared/invocation/scope.ts`,
        find: 'undefined ? {} :',
        replace: "undefined ? { scope: 'region' } :",
      },
    ],
    caughtBy: test(
      `${cli}/commands/kv/global.test.ts`,
      'has one winner by default, and does not warn when another region serves it',
    ),
  },
  {
    name: 'restore-needs-majority',
    what: 'A restore creates a key by a global swap, and so fails during a cut.',
    edits: [
      {
        file: `${cli}/commands/backup/restore.ts`,
        find: '...inCurrentRegion };',
        replace: '...inCurrentRegion, scope: undefined };',
      },
    ],
    caughtBy: test(commands, 'history 13: a restore and `kv del` work in a cut-off region'),
  },
  {
    name: 'restored-flags-lack-scope',
    what: 'A restore creates a value with flags by a condition without a scope, which is refused.',
    edits: [
      {
        file: `${cli}/commands/types/conditional-writes.ts`,
        find: '    },\n    { ...options, ...inCurrentRegion },',
        replace: '    },\n    options,',
      },
    ],
    caughtBy: test(commands, 'history 13: a restore and `kv del` work in a cut-off region'),
  },
  {
    name: 'cli-delete-lacks-scope',
    what: '`kv del` tests whether its key exists by a condition without a scope, which is refused.',
    edits: [
      {
        file: `${cli}/commands/types/conditional-writes.ts`,
        find: '}] },\n    { ...options, ...inCurrentRegion },',
        replace: '}] },\n    options,',
      },
    ],
    caughtBy: test(commands, 'history 13: a restore and `kv del` work in a cut-off region'),
  },
  {
    name: 'region-add-omits-conditions',
    what: '`region add` does not say what a second region changes for applications.',
    edits: [
      {
        file: `${cli}/commands/region/warnings.ts`,
        find: 'if (regions.length === 2)',
        replace: 'if (regions.length > 2)',
      },
    ],
    caughtBy: test(commands, 'the notice of `region add` says what a second region changes, and that both must be up'),
  },
  {
    name: 'console-saves-in-region',
    what: "The console decides a save in its own region, so that two regions' edits both succeed.",
    edits: [
      {
        file: 'packages/apps/console/src/io/write.ts',
        find: "mode === 'blind' || !isPlain",
        replace: "mode === 'blind' || isPlain",
      },
    ],
    caughtBy: test(
      'test/integration/console/saved-drafts.test.ts',
      'of two regions that save an edit of the same version, one succeeds',
    ),
  },
  {
    name: 'console-deadline-unconditional',
    what: 'The console gives a deadline to a value that its user has not seen.',
    edits: [
      {
        file: 'packages/apps/console/src/io/write.ts',
        find: 'if (value !== undefined)',
        replace: "if (value !== undefined && key === '')",
      },
    ],
    caughtBy: test(
      'test/integration/console/saved-drafts.test.ts',
      'a deadline is not given to a value that has replaced the one that the user saw',
    ),
  },
  {
    name: 'cluster-init-omits-conditions',
    what: '`cluster init` does not say what several regions change for applications.',
    edits: [
      { file: `${cli}/commands/cluster/warnings.ts`, find: 'regions.length > 1 ?', replace: 'regions.length > 2 ?' },
    ],
    caughtBy: test(
      `${cli}/commands/cluster/plan.test.ts`,
      'only a cluster of several regions gets the note about conditions',
    ),
  },
  {
    name: 'previous-clients-uncounted',
    what: '`upgrade status` does not count the clients of 0.8.',
    edits: [
      {
        file: 'packages/apps/node/src/clients/connection.ts',
        find: 'isPreviousClient = !this.#isCurrentClient',
        replace: 'isPreviousClient = this.#isCurrentClient',
      },
    ],
    caughtBy: test(
      'packages/apps/node/src/clients/connection.test.ts',
      'counts it as a client of 0.8 until it announces a later feature',
    ),
  },
  {
    name: 'cluster-init-omits-two-voters',
    what: '`cluster init` does not warn that two voting regions must both be up.',
    edits: [
      {
        file: `${cli}/commands/cluster/warnings.ts`,
        find: 'plan.regions.length === 2',
        replace: 'plan.regions.length === 0',
      },
    ],
    caughtBy: test(`${cli}/commands/cluster/plan.test.ts`, 'a cluster with %s gets the warnings that apply to it'),
  },
  {
    name: 'condition-global-before-home-finalizes',
    what: 'A client makes default swaps global once any region has finalized, so that one can undo a later set in its home.',
    edits: [
      {
        file: 'packages/store/client/src/failover/regions.ts',
        find: '?.awaitsFinalization !== true',
        replace: '!== null',
      },
    ],
    caughtBy: test(
      'test/integration/global/one-winner.test.ts',
      'a client follows its home while only other regions have finalized an upgrade',
    ),
  },
  {
    name: 'global-transaction-behind-for-later-delete',
    what: 'A global transaction throws BEHIND because its refusal shows a later delete.',
    edits: [{ file: 'packages/store/client/src/dispatch/dispatcher.ts', find: ' && !isChecked', replace: '' }],
    caughtBy: test(
      'test/integration/global/one-winner.test.ts',
      'a global transaction shows a key that has since been deleted, in a region that lacks other writes of the session',
    ),
  },
];
