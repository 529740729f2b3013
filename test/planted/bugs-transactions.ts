import { plan, test, type PlantedBug } from './lib/bug.ts';

/** Bugs of transactions over several partitions. */
export const transactionBugs: readonly PlantedBug[] = [
  {
    name: 'spanning-half-applied',
    what: 'A partition that hears of the end lets go of its keys and writes nothing.',
    edits: [
      {
        file: 'packages/store/replica/src/state/transactions/cross-partition-commands.ts',
        find: 'applyBranch(machine, one.preparation, end);',
        replace: "applyBranch(machine, one.preparation, 'neither');",
      },
    ],
    caughtBy: plan('bank-1009'),
  },
  {
    name: 'spanning-prepare-forgotten',
    what: 'A node that restarts has forgotten what it had prepared, and lets others at the keys.',
    edits: [
      {
        file: 'packages/store/replica/src/state/transactions/cross-partition-state.ts',
        find: "this.#readAll('l', preparedLayout)",
        replace: "this.#readAll('l', preparedLayout).slice(0, 0)",
      },
    ],
    caughtBy: plan('bank-1'),
  },
  {
    name: 'spanning-decided-twice',
    what: 'A late copy of what is decided is decided once more.',
    edits: [
      {
        file: 'packages/store/replica/src/state/transactions/cross-partition-commands.ts',
        find: 'hasEnded(retryRecord, id) ||\n    (localPartition',
        replace: '(hasEnded(retryRecord, id) && localPartition !== txn.home) || (localPartition',
      },
    ],
    caughtBy: plan('bank-1'),
  },
  {
    name: 'spanning-answered-too-early',
    what: 'A node answers when the transaction is decided, and does not show all of it yet.',
    edits: [
      {
        file: 'packages/store/replica/src/transactions/cross-partition-calls.ts',
        find: 'if (this.#isVisible(withheld)) return tell(waiter, outcome);',
        replace: 'if (withheld.confirmingReads.size === 0) return tell(waiter, outcome);',
      },
    ],
    caughtBy: plan('bank-1'),
  },
  {
    name: 'spanning-half-replicated',
    what: 'Another region takes the rest of a transaction for there when the first part has come.',
    edits: [
      {
        file: 'packages/store/replica/src/state/regions/arrivals.ts',
        find: 'if (held !== undefined) return this.#isAtFront(held);',
        replace: 'if (written.key !== name) return true;',
      },
    ],
    caughtBy: plan('bank-23'),
  },
  {
    name: 'held-back-reported-as-applied',
    what: 'A node reports the entries that it holds back as applied, so a client stops asking it to wait for them.',
    edits: [
      {
        file: 'packages/store/replica/src/offline/session-marks.ts',
        find: 'Math.min(regions.applied(origin),',
        replace: 'Math.min(regions.received(origin),',
      },
    ],
    caughtBy: plan('sessions-77333849'),
  },
  {
    name: 'held-back-not-awaited',
    what: 'A node serves a session as soon as it has received its writes, although it holds them back.',
    edits: [
      {
        file: 'packages/store/replica/src/offline/causality.ts',
        find: 'if (!arrivals.holdsBack(null, own.positions)) return false;',
        replace: 'if (!arrivals.holdsBack(null, own.positions.slice(0, 0))) return false;',
      },
    ],
    caughtBy: plan('sessions-77333849'),
  },
  {
    name: 'overtaking-write-not-marked',
    what: 'A session does not record the writes that it has read ahead of a held-back entry.',
    edits: [
      {
        file: 'packages/store/replica/src/offline/session-marks.ts',
        find: 'if (heldCount > 0) positions.set(',
        replace: 'if (heldCount < 0) positions.set(',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/held-back-sessions.test.ts',
      'does not lose a write that overtook them when it moves to another region',
    ),
  },
  {
    name: 'spanning-read-too-early',
    what: 'A consistent read does not wait for the end of a transaction whose caller may have been answered.',
    edits: [
      {
        file: 'packages/store/replica/src/transactions/locked-key-reads.ts',
        find: 'if (left.length === 0) run();',
        replace: 'if (left.length >= 0) run();',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/spanning-others.test.ts',
      'consistent reads and lists wait for it to finish, and local reads return the previous value',
    ),
  },
  {
    name: 'step-applied-twice',
    what: 'A partition runs the retry of a transaction with typed steps, although it has applied the first attempt.',
    edits: [
      {
        file: 'packages/store/replica/src/state/state-machine.ts',
        find: 'if (retryRecord.done.has(id.sequence)) {',
        replace: "if (retryRecord.done.has(id.sequence) && !('added' in command)) {",
      },
    ],
    caughtBy: plan('sales-3858369'),
  },
  {
    name: 'reserved-share-moves',
    what: 'A partition gives a share to another region between its vote on a take and the commit.',
    edits: [
      {
        file: 'packages/store/replica/src/state/transactions/cross-partition-state.ts',
        find: 'return this.#reservedKeys.has(key);',
        replace: 'return this.#reservedKeys.has(key) && this.prepared.size === 0;',
      },
    ],
    caughtBy: plan('sales-93661822'),
  },
  {
    name: 'order-without-increment',
    what: 'A region takes any newer write of a counter for the increment of a transaction that has not arrived.',
    edits: [
      {
        file: 'packages/store/replica/src/state/regions/arrivals.ts',
        find: 'if (written.marker !== undefined) return header.context.has(written.marker);',
        replace: 'if (written.marker !== undefined && header.context.has(written.marker)) return true;',
      },
    ],
    caughtBy: plan('full-disks+sales-62000309'),
  },
  {
    name: 'demand-not-repeated',
    what: 'A region stops writing its demand for a share, although another region ignored it during an eviction.',
    edits: [
      {
        file: 'packages/store/replica/src/state/values/values.ts',
        find: "repeatsDemand: () => hasRule(parts.header.clusterVersion, 'repeatsDemand'),",
        replace: 'repeatsDemand: () => false,',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/bounded.test.ts',
      'a region writes its unmet demand for each refused take, because the others give only when a write arrives',
    ),
  },
  {
    name: 'share-moves-between-steps',
    what: 'A step gives away a share that a later step of its transaction takes.',
    edits: [
      {
        file: 'packages/store/crdt/src/types/bounded/bounded-counter.ts',
        find: 'if (writer.holdsShare !== true &&',
        replace: 'if ((writer.holdsShare !== true || left >= 0n) &&',
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/typed-steps.test.ts',
      'gives no share away between its steps',
    ),
  },
  {
    name: 'unchanged-step-awaited',
    what: 'Other regions wait for a step that has changed nothing.',
    edits: [
      {
        file: 'packages/store/replica/src/state/transactions/cross-partition-txn.ts',
        find: "if (effect === 'none') continue;",
        replace: "if (effect === 'none' && (kind === 'letIn' || isReadStep(step))) continue;",
      },
    ],
    caughtBy: test(
      'packages/store/replica/src/scenes/regions/typed-steps.test.ts',
      'does not wait for a step that changes nothing',
    ),
  },
];
