import { plan, test, type PlantedBug } from './lib/bug.ts';

const crdt = 'packages/store/crdt/src';
const replica = 'packages/store/replica/src';
const sweep = `${replica}/expiry/deadline-sweep.ts`;
const wrongClocks = `${replica}/scenes/regions/wrong-clocks.test.ts`;

/** Bugs in the expiry of values. */
export const deadlineBugs: readonly PlantedBug[] = [
  {
    name: 'deadline-cleared-without-a-read',
    what: 'A majority update clears a hidden value, although its region has missed a renewal by a majority.',
    edits: [
      {
        file: `${replica}/requests/region-stage.ts`,
        find: 'regions !== 1 && readsIfHidden(call)',
        replace: "regions === 'all' && readsIfHidden(call)",
      },
    ],
    caughtBy: plan('deadlines-51'),
  },
  {
    name: 'deadline-checked-only-at-admission',
    what: 'A majority update clears a value without a read, although that value expires before the commit.',
    edits: [
      {
        file: `${replica}/requests/serve-stage.ts`,
        find: 'added: { sparesHidden: true }',
        replace: 'added: {}',
      },
    ],
    caughtBy: test(
      `${replica}/scenes/regions/deadlines.test.ts`,
      'reads first if the value expires between the admission and the commit',
    ),
  },
  {
    name: 'deadline-lost-in-anti-entropy',
    what: 'Anti-entropy copies an expired register without its deadline, which revives it.',
    edits: [
      {
        file: `${replica}/state/values/exchanged.ts`,
        find: '  values.history.note = attributes?.note ?? null;',
        replace: `  values.history.note = attributes?.note ?? null;
  const copied = partOf(state, 'register');
  if (copied?.value && (copied.expiresAtMs ?? Infinity) <= values.expiry.entryMs) {
    const { expiresAtMs: _, ...revived } = copied;
    state = { parts: [revived] };
  }`,
      },
    ],
    caughtBy: plan('deadlines-3510033'),
  },
  {
    name: 'deadline-ignored-by-read-repair',
    what: 'A read of several replicas returns the repaired value even if it has expired.',
    edits: [
      {
        file: `${replica}/reads/key-reads.ts`,
        find: 'localReadAnswer(views.shown(value), ',
        replace: 'localReadAnswer(r > 1 ? value : views.shown(value), ',
      },
    ],
    caughtBy: plan('deadlines-41'),
  },
  {
    name: 'deadline-changes-the-digest',
    what: 'Digests omit hidden values, so they differ while regions expire a value at different moments.',
    edits: [
      {
        file: `${replica}/state/values/values.ts`,
        find: '    this.records.put(key, stored);',
        replace: `    this.records.put(key, stored);
    if (previous?.hiddenAtMs !== undefined) this.digests.replace(key, null, previous.value);
    if (hiddenAtMs !== undefined) this.digests.replace(key, value, null);`,
      },
    ],
    caughtBy: plan('deadlines-21'),
  },
  {
    name: 'deadline-ignored-by-listings',
    what: 'A listing shows an expired key until its expiry is published, which needs a quorum.',
    edits: [
      {
        file: `${replica}/reads/lists.ts`,
        find: 'deadline.expiresAtMs <= this.timeMs)',
        replace: 'deadline.expiresAtMs <= this.timeMs && this.#operation.withExpired)',
      },
    ],
    caughtBy: plan('deadlines-21'),
  },
  {
    name: 'deadline-outlived-by-a-cached-listing',
    what: 'A repeated listing comes from the cache after one of its keys has expired.',
    edits: [
      {
        file: `${replica}/reads/lists.ts`,
        find: 'return Number.isFinite(untilMs) && ',
        replace: 'return untilMs < 0 && ',
      },
    ],
    caughtBy: plan('deadlines-41'),
  },
  {
    name: 'deadline-dropped-by-an-update',
    what: 'An update that gives no deadline removes the one that the value had.',
    edits: [
      {
        file: `${crdt}/expiry/changes.ts`,
        find: '{ atMs: winningMs(inForce), isGiven }',
        replace: '{ atMs: Math.min(unsetMs, winningMs(inForce)), isGiven: true }',
      },
    ],
    caughtBy: plan('deadlines-28112016'),
  },
  {
    name: 'deadline-renewal-undoes-a-logout',
    what: 'A renewal writes the register again, and so wins over an earlier concurrent delete.',
    edits: [
      {
        file: `${crdt}/prepare.ts`,
        find: '  return prepareDeadline(part, ',
        replace: `  if (part.type === 'register' && part.value !== null)
    return prepareContent(state, { type: 'register', value: part.value, expiresAtMs: request.expiresAtMs }, identity);
  return prepareDeadline(part, `,
      },
    ],
    caughtBy: plan('deadlines-36754977'),
  },
  {
    name: 'deadline-hides-from-a-prefix-delete',
    what: 'A prefix delete does not find hidden values, so a renewal from another region undoes it.',
    edits: [
      {
        file: `${replica}/reads/lists.ts`,
        find: 'if (this.#operation.withExpired !== true) return;',
        replace: "if (key !== '') return;",
      },
    ],
    caughtBy: plan('deadlines-63793118'),
  },
  {
    name: 'deadline-sweep-falls-behind',
    what: 'The leader publishes a few expiries in each round, whatever the rate of writes.',
    edits: [
      {
        file: sweep,
        find: "{ kind: 'publishExpiries', limits }, commandCountFor(keyCount))",
        replace: "{ kind: 'publishExpiries', limits: { ...limits, countMax: 8 } }, 1)",
      },
    ],
    caughtBy: plan('deadlines-31'),
  },
  {
    name: 'deadline-deletes-a-renewed-cart',
    what: 'A region deletes an expired value for good without waiting for a partitioned region, which has renewed it.',
    edits: [
      {
        file: sweep,
        find: 'if (reported === null) return null;',
        replace: 'if (reported === null || clusterMs - reported.clusterMs > 1_000) continue;',
      },
    ],
    caughtBy: plan('deadlines-11052'),
  },
  {
    name: 'deadline-trusts-one-clock',
    what: 'A region deletes a value for good although only its own clock has passed the deadline.',
    edits: [{ file: sweep, find: 'passedMs = Math.min(passedMs, ', replace: 'passedMs = Math.max(passedMs, ' }],
    caughtBy: plan('deadlines-21'),
  },
  {
    name: 'deadline-skips-the-retention',
    what: 'A hidden value is deleted immediately, so a sole region has no time to correct its clock.',
    edits: [{ file: sweep, find: 'clusterMs - tombstoneKeepMs)', replace: 'clusterMs)' }],
    caughtBy: plan('deadlines-31'),
  },
  {
    name: 'deadline-time-stays-ahead',
    what: 'The committed time is not lowered after a clock was corrected.',
    edits: [
      {
        file: `${replica}/state/expiry/expiry-index.ts`,
        find: 'const correctionMsMin = 1_000;',
        replace: 'const correctionMsMin = Infinity;',
      },
    ],
    caughtBy: plan('deadlines-31'),
  },
  {
    name: 'deadline-keeps-the-leader-busy',
    what: 'The leader commits sweeps while any value has a deadline, even a distant one.',
    edits: [
      {
        file: sweep,
        find: 'expiry.hasUnpublished ? 0 : this.dueInMs',
        replace: 'this.dueInMs < Infinity ? 0 : Infinity',
      },
    ],
    caughtBy: plan('deadlines-6'),
  },
  {
    name: 'deadline-makes-a-second-event',
    what: 'Watchers get another delete when an expired value is deleted for good.',
    edits: [
      {
        file: `${replica}/state/values/values.ts`,
        find: '|| !isTombstone(publishedValue(stored)))',
        replace: '|| hiddenAtMs === undefined)',
      },
    ],
    caughtBy: plan('deadlines-31'),
  },
  {
    name: 'deadline-splits-a-transaction',
    what: 'Each partition of a transaction decides by its own time.',
    edits: [
      {
        file: `${replica}/state/transactions/one-time.ts`,
        find: 'if (deadlines.length === 0) return undefined;',
        replace: 'if (deadlines.length >= 0) return undefined;',
      },
    ],
    caughtBy: plan('deadlines-41'),
  },
  {
    name: 'deadline-by-a-full-follower',
    what: 'A follower with a full disk decides a consistent read by its own clock.',
    edits: [{ file: `${replica}/reads/key-reads.ts`, find: 'response.timeMs ?? 0', replace: 'replica.views.timeMs' }],
    caughtBy: test(
      `${replica}/scenes/deadlines.test.ts`,
      'is read by the committed time on a follower whose disk is full',
    ),
  },
  {
    name: 'clock-not-awaited-by-leader',
    what: 'A node whose region gets a leader late does not wait for the clocks of other regions.',
    edits: [
      {
        file: `${replica}/node/timing/region-clocks.ts`,
        find: 'listensUntilMs: monoMs + listenMs, hasLeader }',
        replace: 'listensUntilMs: monoMs, hasLeader }',
      },
    ],
    caughtBy: test(wrongClocks, 'is outvoted when the nodes of its region start one after the other'),
  },
  {
    name: 'clock-in-doubt-deletes',
    what: 'A region deletes expired values by a clock that nobody has confirmed.',
    edits: [{ file: sweep, find: ' || nodeContext.clocks.regions.isInDoubt ? null', replace: ' ? null' }],
    caughtBy: test(
      wrongClocks,
      'deletes no expired value until an operator confirms the clock, which reaches all nodes and lasts',
    ),
  },
  {
    name: 'clock-in-doubt-ends-claim',
    what: 'A global swap replaces a value that has expired only by a clock in doubt.',
    edits: [
      {
        file: `${replica}/global/majority.ts`,
        find: '  if (clocks.regions.stampLimitMs !== null) return clocks.stampMs();',
        replace: '',
      },
    ],
    caughtBy: test(wrongClocks, 'keeps the limit while the only other region disagrees, and neither follows the other'),
  },
];
