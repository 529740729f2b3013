import { test, type PlantedBug } from './lib/bug.ts';

const directory = 'packages/apps/server/src/delivery/checks/change-rules';

/** Gaps in protections and freezes (I31). */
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
];
