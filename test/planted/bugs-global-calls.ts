import { plan, test, type PlantedBug } from './lib/bug.ts';

const replica = 'packages/store/replica/src';
const global = `${replica}/global`;

/** Bugs in how global calls are decided, read, retried and expired (I37). */
export const globalCallBugs: readonly PlantedBug[] = [
  {
    name: 'global-no-exchange-after-promise',
    what: 'A new holder proposes before it has asked a majority for their proposals.',
    edits: [
      {
        file: `${global}/proposer.ts`,
        find: "yield* task.exchange(this.#unreadFounders().length > 0 ? 'globalRead' : 'exchange');",
        replace: '',
      },
    ],
    caughtBy: test(
      `${global}/deciding.test.ts`,
      'a successor that lacks the decided proposal finds it, and finishes it before its own write',
    ),
  },
  {
    name: 'global-no-exchange-before-commit',
    what: 'A holder commits a proposal that only its own region has.',
    edits: [
      {
        file: `${global}/proposer.ts`,
        find: '      yield* task.exchange();\n      if (!this.#commit',
        replace: '      if (!this.#commit',
      },
    ],
    caughtBy: test(
      `${global}/deciding.test.ts`,
      '%s returns before %s and gets the name, if the clock of r2 is off by %i ms',
    ),
  },
  {
    name: 'global-open-proposal-replaced',
    what: 'A new holder evaluates its own requests in place of the open proposal.',
    edits: [
      {
        file: `${global}/proposer.ts`,
        find: 'const open = openProposalOf(mark());',
        replace: 'const open = this.queue.isEmpty ? openProposalOf(mark()) : null;',
      },
    ],
    caughtBy: test(
      `${global}/deciding.test.ts`,
      'a successor that lacks the decided proposal finds it, and finishes it before its own write',
    ),
  },
  {
    name: 'global-higher-promise-ignored',
    what: 'A holder commits although its exchange has shown a higher ballot.',
    edits: [
      {
        file: `${global}/proposer.ts`,
        find: 'return compareBallots(this.#global.markOf(era).promised, ballot) <= 0;',
        replace: 'return ballot.round > 0;',
      },
    ],
    caughtBy: test(`${global}/deciding.test.ts`, 'a holder that was replaced unawares does not commit its proposal'),
  },
  {
    name: 'global-open-proposal-never-finished',
    what: 'No leader finishes the proposal of a lost holder unless a request waits.',
    edits: [
      {
        file: `${global}/proposer.ts`,
        find: 'const openProposalMs = 10_000;',
        replace: 'const openProposalMs = Infinity;',
      },
    ],
    caughtBy: test(`${global}/deciding.test.ts`, 'the others finish its open proposal although no call waits'),
  },
  {
    name: 'global-proposal-accepted-beyond-gap',
    what: 'A proposal replaces the last copies of an earlier one whose commits only lost regions have.',
    edits: [
      {
        file: `${replica}/state/global/global-state.ts`,
        find: 'proposal.first > this.markOf(era).prefix + 1;',
        replace: 'proposal.first > this.markOf(era).prefix + Infinity;',
      },
    ],
    caughtBy: test(
      `${global}/deciding.test.ts`,
      'the others keep the proposal of that commit, although the next one has arrived, and finish it',
    ),
  },
  {
    name: 'global-deferred-proposal-forgotten',
    what: 'A region does not accept a deferred proposal when the missing commit arrives.',
    edits: [
      {
        file: `${replica}/state/global/global-state.ts`,
        find: 'this.#merge(era, { proposal: deferred, calls });',
        replace: 'this.#merge(era, { calls });',
      },
    ],
    caughtBy: test(`${global}/deciding.test.ts`, 'a region accepts the next proposal as soon as that commit arrives'),
  },
  {
    name: 'global-timestamp-by-own-clock',
    what: 'The write of a region with a slower clock gets an earlier timestamp than the write that it replaces.',
    edits: [
      {
        file: `${global}/stamps.ts`,
        find: ': shiftStamp(version, stepsPerWrite)',
        replace: ': shiftStamp(floor, stepsPerWrite)',
      },
    ],
    caughtBy: test(`${global}/deciding.test.ts`, 'it changes nothing after the others have finished it and made %s'),
  },
  {
    name: 'global-writes-recorded-as-conflicts',
    what: 'The ledger records a global write that arrives after its successor.',
    edits: [
      {
        file: `${replica}/state/values/conflict-recorder.ts`,
        find: 'if (this.#isGlobalSuccession(loser, value)) continue;',
        replace: '',
      },
    ],
    caughtBy: test(`${global}/deciding.test.ts`, 'it changes nothing in a region that it reaches only after %s'),
  },
  {
    name: 'global-commit-passes-anti-entropy',
    what: "A holder's own late commit survives the adoption of a state that has deleted the key.",
    edits: [
      {
        file: `${replica}/regions/anti-entropy/anti-entropy.ts`,
        find: 'if (isAdopting(exchange)) exchange.onCommit(message);',
        replace: 'if (!isAdopting(exchange)) exchange.onCommit(message);',
      },
    ],
    caughtBy: test(
      `${global}/deciding.test.ts`,
      "the holder's own commit does not outlive a collected delete that its anti-entropy is adopting",
    ),
  },
  {
    name: 'global-batch-ignores-earlier-calls',
    what: 'The calls of a batch are all evaluated on the state before it.',
    edits: [
      {
        file: `${global}/batch.ts`,
        find: 'return this.#values.get(key) ?? this.#replica',
        replace: 'return this.#replica',
      },
    ],
    caughtBy: test(`${global}/deciding.test.ts`, 'with half of a batch, and finishes the other half'),
  },
  {
    name: 'global-outcomes-not-fetched',
    what: 'Anti-entropy adopts commits without their outcomes, so this region applies a retry again.',
    edits: [
      {
        file: `${replica}/regions/anti-entropy/exchange.ts`,
        find: "{ kind: 'adoptOutcomes', outcomes, horizon }",
        replace: "{ kind: 'adoptOutcomes', outcomes: [], horizon }",
      },
    ],
    caughtBy: test(
      `${global}/deciding.test.ts`,
      'after anti-entropy, and knows the outcomes of the writes that it has missed',
    ),
  },
  {
    name: 'global-record-not-adopted',
    what: 'Anti-entropy skips the log entry of a proposal without adopting the proposal.',
    edits: [
      {
        file: `${replica}/state/global/global-state.ts`,
        find: '{ ...one, untraced: this.#parts',
        replace: '{ untraced: this.#parts',
      },
    ],
    caughtBy: test(`${global}/deciding.test.ts`, 'after anti-entropy, and finishes the proposal that came with it'),
  },
  {
    name: 'global-no-backoff-of-takeovers',
    what: 'Leaders on a slow link take the ballot from each other for good.',
    edits: [{ file: `${global}/proposer.ts`, find: 'const doublingsMax = 5;', replace: 'const doublingsMax = 0;' }],
    caughtBy: test(
      `${global}/deciding.test.ts`,
      'takeovers back off if every exchange takes 3 s, although the heartbeats are prompt',
    ),
  },
  {
    name: 'global-no-turns',
    what: "A far region loses every race for a key that the holder's region swaps in a loop.",
    edits: [{ file: `${global}/batch.ts`, find: 'if (turns.mustWait(request)) return;', replace: '' }],
    caughtBy: test(
      `${global}/deciding.test.ts`,
      'a far region wins some swaps of a key that the region of the holder swaps without a pause',
    ),
  },
  {
    name: 'global-starved-request-waits',
    what: 'No leader takes over from a busy holder that does not receive a request.',
    edits: [
      { file: `${global}/proposer.ts`, find: 'const starvedMs = 10_000;', replace: 'const starvedMs = Infinity;' },
    ],
    caughtBy: test(
      `${global}/deciding.test.ts`,
      'a region whose log does not reach a busy holder gets its write decided',
    ),
  },
  {
    name: 'global-request-not-repeated',
    what: 'A node logs its request only once, so a takeover can lose it.',
    edits: [
      { file: `${global}/call.ts`, find: 'this.#log(request());', replace: 'if (attempt === 0) this.#log(request());' },
    ],
    caughtBy: test(`${global}/deciding.test.ts`, 'a non-voter repeats its request, which a takeover has lost'),
  },
  {
    name: 'global-read-not-written-back',
    what: 'A read returns a commit that only a minority has.',
    edits: [
      {
        file: `${global}/call.ts`,
        find: 'if (reflected > sent) yield*',
        replace: 'if (reflected > sent + Infinity) yield*',
      },
    ],
    caughtBy: test(`${global}/reading.test.ts`, 'it returns %s only after a majority of %i regions has it, in %s'),
  },
  {
    name: 'global-collected-delete-untraced',
    what: 'A read takes a key for missing although only a minority has its delete, whose tombstone was collected.',
    edits: [
      {
        file: `${replica}/state/global/global-state.ts`,
        find: 'this.#merge(dot.replica, { untraced: dot.sequence });',
        replace: 'this.#merge(dot.replica, {});',
      },
    ],
    caughtBy: test(`${global}/reading.test.ts`, 'it returns %s only after a majority of %i regions has it, in %s'),
  },
  {
    name: 'global-adopted-delete-untraced',
    what: 'A read takes a key for missing although anti-entropy has removed it for a delete that only a minority has.',
    edits: [
      {
        file: `${replica}/state/global/global-state.ts`,
        find: 'for (const [era, untraced] of all) this.#merge(era, { untraced });',
        replace: 'for (const [era] of all) this.#merge(era, {});',
      },
      {
        file: `${replica}/state/global/global-state.ts`,
        find: '{ ...one, untraced: this.#parts.header.context.lastOf(one.era) }',
        replace: '{ ...one, untraced: 0 }',
      },
    ],
    caughtBy: test(`${global}/reading.test.ts`, 'it returns %s only after a majority of %i regions has it, in %s'),
  },
  {
    name: 'global-response-before-majority',
    what: 'A write is acknowledged while only one region has its commit.',
    edits: [
      {
        file: `${global}/call.ts`,
        find: "const regions = yield* writer === era ? this.#share(task, era, sequence) : task.exchange('everything');",
        replace: "const regions = writer === era && sequence > 0 ? [] : yield* task.exchange('everything');",
      },
    ],
    caughtBy: test(
      `${global}/reading.test.ts`,
      'the write is acknowledged only after a majority has it, so that a majority read finds it',
    ),
  },
  {
    name: 'global-commit-held-back',
    what: 'A commit waits behind a part of a transaction, whose other parts may be lost.',
    edits: [
      {
        file: `${replica}/state/regions/arrivals.ts`,
        find: "      entry.fields?.global?.kind !== 'commit' &&\n",
        replace: '',
      },
    ],
    caughtBy: test(`${global}/reading.test.ts`, 'a %s read finds a commit that overtook a held part of a transaction'),
  },
  {
    name: 'global-outcome-not-skipped',
    what: 'A holder evaluates a request that already has an outcome.',
    edits: [
      {
        file: `${global}/request-queue.ts`,
        find: 'outcomes.find(key, request.id.name) !== null;',
        replace: "(outcomes.find(key, request.id.name)?.result.kind ?? 'applied') !== 'applied';",
      },
    ],
    caughtBy: test(`${global}/retrying.test.ts`, 'after a delete, and learns of the success without a second write'),
  },
  {
    name: 'global-retry-not-applied',
    what: 'A retry that logged nothing says that the write was not applied.',
    edits: [
      {
        file: `${replica}/global/tickets.ts`,
        find: ' && id?.retry === false &&',
        replace: ' && id !== undefined &&',
      },
    ],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'with %s in a cut-off region, which never says that it was not applied',
    ),
  },
  {
    name: 'global-keyed-write-not-applied',
    what: 'An attempt with an idempotency key that logged nothing says that the write was not applied.',
    edits: [{ file: `${replica}/global/tickets.ts`, find: ' && id.idempotency === undefined;', replace: ';' }],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'with %s in a cut-off region, which never says that it was not applied',
    ),
  },
  {
    name: 'global-retry-refused',
    what: 'A limit refuses the retry of a write that another region has applied.',
    edits: [
      {
        file: `${replica}/requests/serve-stage.ts`,
        find: 'if (id?.retry !== false) return this.#budgets',
        replace: 'if (id === undefined) return this.#budgets',
      },
    ],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'in a region that refuses new writes and lacks the outcome, which gives no definite refusal',
    ),
  },
  {
    name: 'global-resolve-without-fence',
    what: 'A `resolve` says `notApplied` without storing that outcome under the ID of the write.',
    edits: [
      {
        file: `${global}/call.ts`,
        find: '    const id = this.#idOf(ticket);\n',
        replace:
          "    const id = this.#idOf(ticket);\n    if (operation.kind === 'resolve' && find() === null)\n      return this.#responder.answer(writeAnswer('resolve', '', { kind: 'notApplied' }));\n",
      },
    ],
    caughtBy: test(`${global}/retrying.test.ts`, 'its %s has no effect, %s'),
  },
  {
    name: 'global-fence-ignored-in-batch',
    what: 'A write is applied although an earlier call of its batch has resolved it as not applied.',
    edits: [{ file: `${global}/batch.ts`, find: 'this.#names.add(outcomeName(key, id.name));', replace: '' }],
    caughtBy: test(`${global}/retrying.test.ts`, 'a write and its resolve that meet in one batch have one outcome'),
  },
  {
    name: 'global-holder-ignores-horizon',
    what: 'A holder evaluates an old request whose outcome was dropped.',
    edits: [{ file: `${global}/request-queue.ts`, find: 'outcomes.mayBeForgotten(request.id) || ', replace: '' }],
    caughtBy: test(`${global}/retrying.test.ts`, 'a node that pauses at the step %s does not write again'),
  },
  {
    name: 'global-arrivals-ignored',
    what: 'A retry with an idempotency key is applied again if the first outcome was dropped while it waited.',
    edits: [
      {
        file: `${replica}/state/global/outcomes.ts`,
        find: 'idempotency.arrivedMs <= this.horizon.arrivalsMs',
        replace: 'idempotency.arrivedMs <= -Infinity',
      },
    ],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'a cut-off retry with an idempotency key does not write again, with a clock %i ms ahead',
    ),
  },
  {
    name: 'global-arrival-by-own-clock',
    what: 'A node whose clock is ahead makes a retry with an idempotency key look new.',
    edits: [
      { file: `${global}/call.ts`, find: 'Math.min(timeMs, byMajorityMs)', replace: 'Math.max(timeMs, byMajorityMs)' },
    ],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'a cut-off retry with an idempotency key does not write again, with a clock %i ms ahead',
    ),
  },
  {
    name: 'global-keyed-resolve-ignores-arrivals',
    what: 'A `resolve` says `notApplied` for a write with an idempotency key whose outcome was dropped.',
    edits: [
      {
        file: `${global}/call.ts`,
        find: 'if (ticket.idempotencyName === undefined) return { name,',
        replace: 'if (this.#request.id?.idempotency === undefined) return { name,',
      },
    ],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'resolve of a late attempt with an idempotency key does not say notApplied after the outcome was dropped',
    ),
  },
  {
    name: 'global-one-clock-trusted',
    what: 'One clock that is far ahead raises the horizon, so that all later writes are refused.',
    edits: [{ file: `${global}/majority.ts`, find: '[majorityOf(view.set) - 1]', replace: '[0]' }],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'a holder that stays a year ahead for several retentions refuses no later write',
    ),
  },
  {
    name: 'global-outcome-ignores-id-time',
    what: 'The outcome of a client whose clock is ahead is dropped while its ID still counts as new.',
    edits: [
      {
        file: `${global}/batch.ts`,
        find: 'Math.max(timeMs, this.#options.decisionMs)',
        replace: 'Math.min(timeMs, this.#options.decisionMs)',
      },
    ],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'a client that is minutes ahead finds its outcome after the retention',
    ),
  },
  {
    name: 'global-outcome-ignores-majority-time',
    what: 'The outcome of a client whose clock is behind is dropped early.',
    edits: [{ file: `${global}/batch.ts`, find: 'Math.max(timeMs, this.#options.decisionMs)', replace: 'timeMs' }],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'a client that is behind finds its outcome after the horizon has passed its ID',
    ),
  },
  {
    name: 'global-horizon-follows-clock-jump',
    what: "A jump of a sole region's clock drops all outcomes, and raises the horizon for good.",
    edits: [
      {
        file: `${global}/retention.ts`,
        find: 'Math.min(majorityMs, elapsedToMs)',
        replace: 'Math.max(majorityMs, elapsedToMs)',
      },
    ],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'a sole region whose clock jumps a year ahead for a moment keeps its outcomes, and accepts later writes',
    ),
  },
  {
    name: 'global-read-hides-expired-value',
    what: 'A read finds a value expired without a decision, so a region with a slower clock returns it later.',
    edits: [
      {
        file: `${global}/call.ts`,
        find: '      if (!isDecided()) {',
        replace: '      if (!isDecided() && timeMs < 0) {',
      },
    ],
    caughtBy: test(`${global}/expiring.test.ts`, 'after %s, they neither read nor replace the value'),
  },
  {
    name: 'global-refusal-hides-expired-value',
    what: 'A refusal reports a value as expired without deleting it.',
    edits: [
      {
        file: `${global}/batch.ts`,
        find: 'refusal, this.#expiryOf(request.key, timeMs));',
        replace: 'refusal, null);',
      },
    ],
    caughtBy: test(`${global}/expiring.test.ts`, 'after %s, they neither read nor replace the value'),
  },
  {
    name: 'global-request-time-ignored',
    what: "A holder with a slower clock evaluates a swap on a value that its caller's node already hides.",
    edits: [
      {
        file: `${global}/batch.ts`,
        find: 'Math.max(request.timeMs, expiryTimeMs(this.#replica));\n    const stored',
        replace: 'expiryTimeMs(this.#replica);\n    const stored',
      },
    ],
    caughtBy: test(`${global}/expiring.test.ts`, 'after %s, they neither read nor replace the value'),
  },
  {
    name: 'global-sweep-deletes-locally',
    what: 'The sweep deletes a globally written value without a decision.',
    edits: [
      {
        file: `${replica}/state/expiry/expired-values.ts`,
        find: 'values.global.isUsed ? values.read(key) : null',
        replace: 'values.global.isUsed ? null : values.read(key)',
      },
    ],
    caughtBy: test(
      `${global}/expiring.test.ts`,
      'at the step %s, no region deletes the value alone, and %s then agree on %s',
    ),
  },
  {
    name: 'global-outcomes-never-dropped',
    what: 'Outcomes stay after the horizon has passed them.',
    edits: [
      {
        file: `${replica}/state/global/commands.ts`,
        find: 'outcomes.drop(limit)',
        replace: 'outcomes.drop(limit - limit)',
      },
    ],
    caughtBy: test(`${global}/expiring.test.ts`, 'no outcome or value is left, and nothing is committed'),
  },
  {
    name: 'global-logged-without-majority',
    what: 'A node that hears no majority logs the request, so its outcome is undecided.',
    edits: [
      {
        file: `${global}/call.ts`,
        find: '&& hearsMajority(replica, view));',
        replace: '&& (hearsMajority(replica, view) || attempt === 0));',
      },
      {
        file: `${global}/call.ts`,
        find: 'majorityTimeMs(this.#replica, view) !== null;',
        replace: 'majorityTimeMs(this.#replica, view) !== -1;',
      },
    ],
    caughtBy: test(`${global}/calls.test.ts`, 'is not applied, and logs nothing, on a node that hears no majority'),
  },
  {
    name: 'global-outcomes-exceed-limit',
    what: 'The outcomes of global writes do not count toward their budget.',
    edits: [
      {
        file: `${replica}/requests/outcome-budgets.ts`,
        find: 'const bytes = plainOutcomeBytes(this.#replicas);',
        replace: 'const bytes = 0;',
      },
    ],
    caughtBy: test(
      `${global}/calls.test.ts`,
      'is refused while the outcomes fill their budget, unlike a retry, a resolve and a read',
    ),
  },
  {
    name: 'global-proposal-keeps-values',
    what: 'A proposal keeps its values after its commits, so they outlive a purge.',
    edits: [
      {
        file: `${replica}/state/global/global-state.ts`,
        find: ' && store.get(key) !== undefined) store.deferDelete(key);',
        replace: ' && store.get(key) === undefined) store.deferDelete(key);',
      },
    ],
    caughtBy: test(`${global}/calls.test.ts`, 'leaves no copy of its value in a proposal after its commit'),
  },
  {
    name: 'global-read-waits-for-session',
    what: 'A global read of a session that is ahead is served from the local state at its deadline.',
    edits: [
      {
        file: `${replica}/requests/router.ts`,
        find: "return { ...rest, regions: 'global' };",
        replace: "return { ...request, ...rest, regions: 'global' };",
      },
    ],
    caughtBy: test(
      `${global}/reading.test.ts`,
      "times out without a majority, and is not answered from the region's own state",
    ),
  },
  {
    name: 'global-ticket-key-unchecked',
    what: 'The key in the ticket of a global write can be longer than the storage allows.',
    edits: [
      {
        file: `${replica}/requests/validate.ts`,
        find: 'return key === undefined ? null : refusalOfKey(key, limits);',
        replace: "return key === '' ? refusalOfKey(key, limits) : null;",
      },
    ],
    caughtBy: test(
      `${global}/calls.test.ts`,
      'is refused if its ID is over five minutes ahead, and so is a ticket with a key that is too long',
    ),
  },
  {
    name: 'global-outage-delays-repeat',
    what: 'An outage counts as a slow link, and so delays the repeat of a request.',
    edits: [
      {
        file: `${replica}/global/call.ts`,
        find: 'const slowLinkMsMax = 30_000;',
        replace: 'const slowLinkMsMax = Infinity;',
      },
    ],
    caughtBy: test(`${global}/calls.test.ts`, 'that has waited through a long outage ends soon after it, as %s'),
  },
  {
    name: 'global-forwarded-timeout-definite',
    what: 'A forwarded global write times out as `notApplied`, although a duplicate can still apply it.',
    edits: [
      {
        file: `${replica}/requests/forwarding/request-forwarder.ts`,
        find: "answer.outcome === 'notApplied'",
        replace: "answer.outcome === 'refused'",
      },
    ],
    caughtBy: test(`${global}/calls.test.ts`, 'works on every node, also on one that does not host the partition'),
  },
  {
    name: 'global-adoption-before-outcomes',
    what: 'Anti-entropy adopts a prefix before it has seen the commits that were proposed before its digests.',
    edits: [
      {
        file: `${replica}/regions/anti-entropy/exchange.ts`,
        find: 'if (isApplied || !this.hasGlobalWrites) this.#complete',
        replace: 'if (isApplied || this.hasGlobalWrites || !isApplied) this.#complete',
      },
    ],
    caughtBy: test(
      `${global}/deciding.test.ts`,
      'a commit that is not applied yet when the %s arrive does not outlive a collected delete',
    ),
  },
  {
    name: 'global-read-without-exchange',
    what: 'A global read returns the value of its own region.',
    edits: [{ file: `${replica}/global/call.ts`, find: "    yield* task.exchange('globalRead');\n", replace: '' }],
    caughtBy: plan('global-36049657'),
  },
  {
    name: 'global-commit-left-to-later-page',
    what: 'Anti-entropy leaves the key of a late commit to a page that is compared before the commit is applied.',
    edits: [
      {
        file: `${replica}/regions/anti-entropy/exchange.ts`,
        find: '?? 0)) this.#fetchAgain(key);',
        replace: '?? 0)) this.markStale(key);',
      },
    ],
    caughtBy: test(
      `${global}/deciding.test.ts`,
      'a commit that is not applied yet when the %s arrive does not outlive a collected delete',
    ),
  },
  {
    name: 'global-forwarded-retry-looks-new',
    what: 'A retry with an idempotency key gets a new arrival time whenever its node forwards it.',
    edits: [{ file: `${replica}/global/call.ts`, find: ' - (request.waitedMs ?? 0);', replace: ';' }],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'a cut-off retry with an idempotency key does not write again, although its node forwards it anew',
    ),
  },
  {
    name: 'global-arrival-by-slow-clock',
    what: 'A node whose clock is behind makes a new write with an idempotency key look old.',
    edits: [
      {
        file: `${replica}/global/call.ts`,
        find: '? 0 : byHorizonMs;',
        replace: '? 0 : 0 * byHorizonMs;',
      },
    ],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'a node that is behind by half of the retention can write with a new idempotency key',
    ),
  },
  {
    name: 'global-forwarded-call-given-up',
    what: 'A node gives up a forwarded global call that waits for other regions, and starts it again.',
    edits: [
      {
        file: `${replica}/requests/forwarding/sub-requests.ts`,
        find: 'forwardRetryMs / 3 :',
        replace: 'forwardRetryMs * 3 :',
      },
    ],
    caughtBy: test(`${global}/reading.test.ts`, 'is not started again while the leader waits for other regions'),
  },
  {
    name: 'global-arrival-by-majority-alone',
    what: "A step of a majority's clocks makes a retry with an idempotency key look new.",
    edits: [{ file: `${replica}/global/call.ts`, find: 'Math.min(timeMs, byMajorityMs)', replace: 'byMajorityMs' }],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      "a cut-off retry with an idempotency key does not write again after a majority's clocks have stepped forward",
    ),
  },
  {
    name: 'global-call-kept-by-former-leader',
    what: 'A former leader keeps a forwarded global call.',
    edits: [
      {
        file: `${replica}/requests/router.ts`,
        find: 'replicas[partition]?.isLeader === true &&',
        replace: 'replicas[partition] !== undefined &&',
      },
    ],
    caughtBy: test(`${global}/reading.test.ts`, 'is not started again while the leader waits for other regions'),
  },
  {
    name: 'global-horizon-follows-postdated-outcome',
    what: 'A postdated outcome lets a jump of the clocks advance the horizon that far.',
    edits: [{ file: `${replica}/state/global/outcomes.ts`, find: ' + outcome.postdatedMs);', replace: ');' }],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'the outcome of a client that is ahead does not let a jump of the clocks advance the horizon',
    ),
  },
  {
    name: 'global-horizon-stopped-by-slow-clocks',
    what: 'An outcome that was decided while the clocks were behind stops the horizon for that long.',
    edits: [{ file: `${global}/retention.ts`, find: 'majorityMs) >= keepMs ?', replace: 'majorityMs) < 0 ?' }],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'an outcome that was postdated because the clocks were behind does not outlast two retentions after their correction',
    ),
  },
  {
    name: 'global-id-behind-horizon-not-corrected',
    what: 'A client whose clock is less than a minute behind cannot write while the retention is shorter than that.',
    edits: [{ file: `${global}/admission.ts`, find: 'horizonMs < earliestMs ? horizonMs + 1 : 0', replace: '0' }],
    caughtBy: test(
      'test/integration/global/one-winner.test.ts',
      "a swap is decided although its client's clock is behind by less than a minute, but by more than a short retention",
    ),
  },
  {
    name: 'global-steady-clocks-drop-new-outcome',
    what: 'Clocks that were steady before an outcome was stored let the horizon pass it at once.',
    edits: [{ file: `${global}/retention.ts`, find: 'known?.oldestMs === oldestMs &&', replace: 'known !== null &&' }],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'an outcome that was decided while the clocks were behind for a moment is kept for the retention',
    ),
  },
  {
    name: 'global-slow-voter-refuses-writes',
    what: 'One voter whose clock is years behind makes the IDs of all writes look too far ahead.',
    edits: [{ file: `${global}/majority.ts`, find: '.at(majorityOf(view.set) - 1)', replace: '.at(0)' }],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'a voter that is years behind stops no write while another voter is lost',
    ),
  },
  {
    name: 'global-outcome-dated-by-slowest-clock',
    what: 'With a bare majority, one slow voter backdates new outcomes.',
    edits: [
      {
        file: `${global}/proposer.ts`,
        find: 'majorityTimeMaxMs(this.#replica, view)',
        replace: '(majorityTimeMs(this.#replica, view) ?? Infinity)',
      },
      {
        file: `${global}/proposer.ts`,
        find: 'hearsMajority, majorityTimeMaxMs',
        replace: 'hearsMajority, majorityTimeMs',
      },
    ],
    caughtBy: test(
      `${global}/retrying.test.ts`,
      'a slow voter does not backdate an outcome behind an older one while another voter is lost',
    ),
  },
];
