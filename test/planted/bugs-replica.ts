import { plan, test, type PlantedBug } from './lib/bug.ts';

/** Bugs of the state machine, of quorum-less writes, and of what clients are told. */
export const replicaBugs: readonly PlantedBug[] = [
  {
    name: 'idempotency-promoted-twice',
    what: 'Two nodes accept attempts of one quorum-less HTTP write, and both are promoted.',
    edits: [
      {
        file: 'packages/store/replica/src/state/offline/commands.ts',
        find: 'earlier !== null && mayDropRepeated(op)',
        replace: 'earlier !== null && !mayDropRepeated(op)',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/idempotency.test.ts',
      'is promoted once although two nodes accepted it, and one of them twice',
    ),
  },
  {
    name: 'idempotency-transaction-repeated',
    what: 'A repeated cross-partition transaction returns the first result, but writes again.',
    edits: [
      {
        file: 'packages/store/replica/src/state/transactions/cross-partition-commands.ts',
        find: 'refusal === null && result === evaluatedResult ?',
        replace: 'refusal === null ?',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/idempotency.test.ts',
      'takes effect once as a cross-partition transaction',
    ),
  },
  {
    name: 'snapshot-forgets-sessions',
    what: 'A snapshot leaves out the sessions: a retry takes effect again at a leader that had its state by snapshot.',
    edits: [
      {
        file: 'packages/store/replica/src/group/snapshots/snapshot-sender.ts',
        find: "if (key.startsWith('f/')) continue;",
        replace: "if (key.startsWith('f/') || key.startsWith('c/')) continue;",
      },
    ],
    caughtBy: plan('keys-3344'),
  },
  {
    name: 'dedupe-forgotten-after-compaction',
    what: 'When the log is compacted, the sessions that its entries had made go with them.',
    edits: [
      {
        file: 'packages/store/replica/src/state/retries/retry-table.ts',
        find: '  create(client: ClientId,',
        replace:
          '  forgetAll(): void {\n' +
          "    for (const { key } of [...this.#store.scan(this.#keys.range('c'))]) this.#store.deferDelete(key);\n" +
          '    this.#cached.clear();\n' +
          '    this.#dirty.clear();\n' +
          '  }\n\n' +
          '  create(client: ClientId,',
      },
      {
        file: 'packages/store/replica/src/replica.ts',
        find: '    this.state.trimFeed(to);\n',
        replace: '    this.state.trimFeed(to);\n    this.state.retries.forgetAll();\n',
      },
    ],
    caughtBy: plan('keys-3344'),
  },
  {
    name: 'dot-promoted-twice',
    what: 'Neither the context of promoted dots nor the session is asked before a promotion takes effect.',
    edits: [
      {
        file: 'packages/store/replica/src/state/offline/commands.ts',
        find: 'if (header.context.has(dot) || header.reseeding !== null) return;',
        replace: 'if (header.reseeding !== null) return;',
      },
      {
        file: 'packages/store/replica/src/state/offline/commands.ts',
        find: '  if (priorOutcome !== null) {',
        replace: "  if (priorOutcome === 'done') {",
      },
      {
        file: 'packages/store/replica/src/leader/proposals.ts',
        find: '    const dot = promotedDot(command);\n    return dot !== null && this.#replica.state.header.context.has(dot);',
        replace: '    return promotedDot(command) === null && command.length < 0;',
      },
    ],
    caughtBy: plan('keys-2068427509'),
  },
  {
    name: 'retried-copy-promoted-too',
    what: 'The second copy of a quorum-less write that two nodes accepted takes effect like the first.',
    edits: [
      {
        file: 'packages/store/replica/src/state/offline/commands.ts',
        find: '  if (priorOutcome !== null) {',
        replace: "  if (priorOutcome === 'done') {",
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/second-copies.test.ts',
      'I7, I11: a set element stays removed if its add was retried at another node',
    ),
  },
  {
    name: 'promotion-without-clock-clamp',
    what: 'A promoted write keeps its stamp however far that lies in the future.',
    edits: [
      {
        file: 'packages/store/replica/src/state/values/values.ts',
        find: 'if (stamp.wallMs <= this.#batch.clampMs) return stamp;',
        replace: 'if (stamp.wallMs > 0) return stamp;',
      },
    ],
    caughtBy: plan('keys-74242876'),
  },
  {
    name: 'fence-ignored',
    what: 'A fence is answered but not remembered: the request that it was to stop is applied when it comes.',
    edits: [
      {
        file: 'packages/store/replica/src/state/state-machine.ts',
        find: 'this.retries.finish(id.client, retryRecord, { sequence: id.sequence, result });',
        replace:
          "if (command.kind !== 'fence') this.retries.finish(id.client, retryRecord, { sequence: id.sequence, result });",
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/outcomes.test.ts',
      'a request has no effect if it arrives after its fence (the command that cancels it)',
    ),
  },
  {
    name: 'pending-write-dropped-at-restart',
    what: 'A node that restarts does not read the pending writes that it holds.',
    edits: [
      {
        file: 'packages/store/replica/src/offline/pending.ts',
        find: 'found.push(...decodePack({ key, bytes: value.slice(), unsettledCount: 0 }));',
        replace: 'decodePack({ key, bytes: value.slice(), unsettledCount: 0 });',
      },
    ],
    caughtBy: plan('keys-2068427509'),
  },
  {
    name: 'quorumless-answer-before-sync',
    what: 'A quorum-less write is acknowledged before it is durable.',
    edits: [
      {
        file: 'packages/store/replica/src/offline/quorumless.ts',
        find: "replica.pending.acknowledgeWhenDurable({ kind: 'writeHeld', held, copies, timeoutMs, responder, early });",
        replace: "acknowledge(replica, { kind: 'writeHeld', held, copies, timeoutMs, responder, early });",
      },
    ],
    caughtBy: plan('keys-13112174'),
  },
  {
    name: 'applied-index-before-data',
    what: 'The applied index, and with it the positions in all logs, becomes durable before the data that was applied.',
    edits: [
      {
        file: 'packages/store/replica/src/state/state-machine.ts',
        find: '    if (changes.length > 0) this.store.defer(this.keys.feed(index), encodeChanges(changes, entry));\n',
        replace:
          '    if (changes.length > 0) this.store.defer(this.keys.feed(index), encodeChanges(changes, entry));\n    this.store.put(this.keys.header, encodeHeader(this.header));\n',
      },
      {
        file: 'packages/store/replica/src/state/state-machine.ts',
        find: 'import { emptyHeader, ',
        replace: 'import { emptyHeader, encodeHeader, ',
      },
    ],
    caughtBy: plan('keys-3344'),
  },
  {
    name: 'read-before-applied',
    what: 'A consistent read is served from what is applied, without waiting for its read index.',
    edits: [
      {
        file: 'packages/store/replica/src/group/reads.ts',
        find: 'next !== undefined && next.index <= index;',
        replace: 'next !== undefined && index >= 0;',
      },
    ],
    caughtBy: plan('keys-21'),
  },
  {
    name: 'consistent-call-skips-pending',
    what: 'A node serves a consistent call without first promoting the pending writes that it holds for the key.',
    edits: [
      {
        file: 'packages/store/replica/src/offline/pending-write-barriers.ts',
        find: 'if (held.length === 0) {',
        replace: 'if (held.length >= 0) {',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/offline/quorumless.test.ts',
      'are promoted first if a consistent call waits for them, however many others are pending',
    ),
  },
  {
    name: 'ledger-forgets-losers',
    what: 'A write that loses on its promotion leaves nothing in the conflict ledger.',
    edits: [
      {
        file: 'packages/store/replica/src/state/values/conflict-recorder.ts',
        find: 'this.#parts.store.defer(\n      this.#parts.keys.conflict(conflicts.next++),\n      encodeConflict(',
        replace: 'void conflicts;\n    void Object(\n      encodeConflict(',
      },
    ],
    caughtBy: plan('keys-13112174'),
  },
  {
    name: 'stamp-not-above-committed',
    what: 'A consistent write takes its stamp from the clock of the leader alone.',
    edits: [
      {
        file: 'packages/store/replica/src/state/values/values.ts',
        find: 'return stampAfter(header.clock, Math.min(',
        replace: 'return stampAfter({ ...header.clock, wallMs: 0, counter: 0 }, Math.min(',
      },
    ],
    caughtBy: plan('keys-13112174'),
  },
  {
    name: 'transaction-half-done',
    what: 'A transaction takes effect for its first operation only.',
    edits: [
      {
        file: 'packages/store/replica/src/state/transactions/program/overlay.ts',
        find: 'for (const write of this.#writes) {',
        replace: 'for (const write of this.#writes.filter(({ value }, i) => i === 0 || value === null)) {',
      },
    ],
    caughtBy: plan('keys-3344'),
  },
  {
    name: 'swap-ignores-the-old-value',
    what: 'A swap whose old value does not match is told to be applied.',
    edits: [
      {
        file: 'packages/store/replica/src/state/values/commands.ts',
        find: 'if (!sameValue(registerValue(current), oldValue)) return { kind:',
        replace: 'if (registerValue(current) !== null && oldValue === null) return { kind:',
      },
    ],
    caughtBy: plan('keys-11674'),
  },
  {
    name: 'lease-ends-early',
    what: 'Keys of a lease go when half of its time is over.',
    edits: [
      {
        file: 'packages/store/replica/src/state/leases/leases.ts',
        find: 'const expiresMs = clusterMs + ttlMs;',
        replace: 'const expiresMs = clusterMs + Math.floor(ttlMs / 2);',
      },
    ],
    caughtBy: plan('age-33'),
  },
  {
    name: 'not-applied-though-sent',
    what: 'At its deadline a write that was handed to the leader is called notApplied without a fence.',
    edits: [
      {
        file: 'packages/store/replica/src/writes/writes.ts',
        find: 'if (write.sends === 0 && !write.retry && isLastWaiter) {',
        replace: 'if (!write.retry && isLastWaiter) {',
      },
    ],
    caughtBy: plan('keys-3344'),
  },
  {
    name: 'counter-adds-on-retry',
    what: 'A retried increment takes effect again (Riak, Cassandra).',
    edits: [
      {
        file: 'packages/store/replica/src/state/state-machine.ts',
        find: 'if (retryRecord.done.has(id.sequence)) {\n      const first',
        replace: "if (retryRecord.done.has(id.sequence) && command.kind !== 'update') {\n      const first",
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/bugs-of-other-systems.test.ts',
      'Riak, Cassandra: an increment that is sent again counts once, whenever its leader is killed, and after a restart of all',
    ),
  },
  {
    name: 'watch-loses-event-over-snapshot',
    what: 'A watcher goes on behind a snapshot as if it had seen what that skipped.',
    edits: [
      {
        file: 'packages/store/replica/src/watch/feed-watcher.ts',
        find: 'if (!this.endIfStateIsPartial()) this.beginReset();',
        replace: 'void replica;',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/watch/watches.test.ts',
      'I16: a watch gets a reset with the whole state when a snapshot skips changes at its node',
    ),
  },
  {
    name: 'no-wait-stage',
    what: 'A node serves every request immediately, whatever its session has seen.',
    edits: [
      {
        file: 'packages/store/replica/src/requests/router.ts',
        find: 'this.#waitStage.enter(open, ',
        replace: 'this.#proceed(open, open.request, ',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/wait-stage.test.ts',
      'gets a later timestamp than a write that the session has seen',
    ),
  },
  {
    name: 'local-read-goes-back-after-reconnect',
    what: 'A node answers the local read of a session at once, although the session has seen more elsewhere.',
    edits: [
      {
        file: 'packages/store/replica/src/offline/causality.ts',
        find: 'positions.filter(({ origin, sequence }) => state.regions.taken(origin) < sequence),',
        replace: 'positions.slice(0, 0),',
      },
    ],
    caughtBy: plan('instances-1010'),
  },
];
