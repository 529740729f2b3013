import { plan, test, type PlantedBug } from './lib/bug.ts';

const directory = 'packages/apps/node/src/delivery/checks/change-rules';

/** Gaps in protections and freezes (I31), in the enforcement of schemas (I21), and in purges. */
export const ruleBugs: readonly PlantedBug[] = [
  {
    name: 'range-delete-checks-first-key',
    what: 'A range delete is checked as a delete of its first key, so a range that begins before a protected prefix empties it.',
    edits: [
      {
        file: `${directory}/targets.ts`,
        find: "action === 'write' ? { kind: 'keys', interval } : none",
        replace: "action === 'write' ? { kind: 'keys', interval: { key: interval.key } } : none",
      },
    ],
    caughtBy: test(
      `${directory}/rule-stage.test.ts`,
      'a range delete is refused if its range could contain a covered key',
    ),
  },
  {
    name: 'promotion-ignores-values',
    what: 'A promotion can write another value than its candidate.',
    edits: [
      {
        file: `${directory}/promotion.ts`,
        find: '&& hasValue(change, step.value)',
        replace: '&& change.value !== null',
      },
    ],
    caughtBy: test(
      `${directory}/rule-stage.test.ts`,
      "a promotion passes only with its candidate's value, and only while the start has the version that was checked",
    ),
  },
  {
    name: 'stale-rules-count-as-current',
    what: 'A node that was cut off passes writes on before it has the rules that were set meanwhile.',
    edits: [
      {
        file: `${directory}/freshness.ts`,
        find: 'return nowMs < this.#currentUntilMs ||',
        replace: 'return nowMs >= 0 ||',
      },
    ],
    caughtBy: test(
      `${directory}/rule-stage.test.ts`,
      'checks a write that waited for a quorum against the rules that were set meanwhile',
    ),
  },
  {
    name: 'promotion-ignores-failures',
    what: 'A node lets a rollout of protected keys be promoted although it has failed on an instance.',
    edits: [
      {
        file: `${directory}/promotion.ts`,
        find: "reader.firstUnder(keys.failure(id, ''))",
        replace: "reader.firstUnder(keys.failure(id, 'nobody'))",
      },
    ],
    caughtBy: plan('guards-3033'),
  },
  {
    name: 'start-ignores-fixed-stages',
    what: 'A node accepts the start of a rollout with other stages than a protection fixes, and refuses only its promotion.',
    edits: [
      {
        file: `${directory}/judge.ts`,
        find: 'if (conflict !== null) return conflict;',
        replace: "if (conflict?.code === 'FROZEN') return conflict;",
      },
    ],
    caughtBy: test(
      'packages/verification/simulator/src/rollouts/protection.test.ts',
      'refuses other stages and a shorter bake time: in the plan, in the apply, and on the node',
    ),
  },
  {
    name: 'begun-stage-counts-as-passed',
    what: 'A forced promotion passes as soon as the last fixed stage has begun.',
    edits: [
      {
        file: `${directory}/staging.ts`,
        find: 'isJudged ? count : count + 1',
        replace: 'isJudged ? count : count + 0',
      },
    ],
    caughtBy: test(
      'packages/verification/simulator/src/rollouts/protection.test.ts',
      'allows a forced promotion only after the fixed stages have passed, or with a bypass',
    ),
  },
  {
    name: 'schema-skips-else-branch',
    what: 'A node does not validate the values that a transaction writes if its conditions fail.',
    edits: [
      {
        file: 'packages/apps/node/src/delivery/checks/schemas/schema-stage.ts',
        find: '[...operation.then, ...operation.otherwise].flatMap(',
        replace: 'operation.then.flatMap(',
      },
    ],
    caughtBy: plan('guards-3033'),
  },
  {
    name: 'purge-keeps-replaced-values',
    what: 'A purge leaves the values that a promotion has saved for its undo.',
    edits: [
      {
        file: 'packages/apps/node/src/delivery/purge/erasure.ts',
        find: 'if (value === null || kept.includes(hashOf(value))) continue;',
        replace: 'if (value === null || kept.length > 0) continue;',
      },
    ],
    caughtBy: plan('guards-3033'),
  },
  {
    name: 'purge-spares-partitioned-region',
    what: 'A purge does not reach the rollout records that a partitioned region wrote before it.',
    edits: [
      {
        file: 'packages/apps/node/src/delivery/purge/pending-purges.ts',
        find: 'startedBefore: version,',
        replace: "startedBefore: '',",
      },
    ],
    caughtBy: plan('guards-3033'),
  },
];
