import { plan, test, type PlantedBug } from './lib/bug.ts';

const claims = 'packages/delivery/config/src/restarts/slot-claim.ts';
const admission = 'packages/delivery/config/src/restarts/admission.ts';
const ownHarm = 'packages/delivery/config/src/restarts/own-harm.ts';
const restarts = 'packages/delivery/config/src/restarts/restarts.ts';

/** Too many applications that restart at a time, and stages that do not wait for them (I32). */
export const restartBugs: readonly PlantedBug[] = [
  {
    name: 'slot-is-not-verified',
    what: 'An instance keeps its slot although it has read that the held claims exceed its budget.',
    edits: [{ file: claims, find: '    if (!this.#fits(claim, held)) return false;\n', replace: '' }],
    caughtBy: plan('restarts-101026'),
  },
  {
    name: 'slot-ignores-other-regions',
    what: 'An instance takes a slot without waiting for the claims of the other regions.',
    edits: [{ file: claims, find: ".size === 1 ? 1 : 'reachable'", replace: '.size === 1 ? 1 : 1' }],
    caughtBy: plan('restarts-101026'),
  },
  {
    name: 'slot-is-released-early',
    what: 'An instance releases its slot before its new version has started.',
    edits: [{ file: restarts, find: '!isInProgress(start) && !isReturning', replace: '!isReturning' }],
    caughtBy: plan('restarts-2026'),
  },
  {
    name: 'failure-is-not-marked',
    what: 'A direct write that did not start on one instance goes on to the next.',
    edits: [{ file: restarts, find: 'this.#marks.set(refusal);', replace: 'this.#marks.set(null);' }],
    caughtBy: plan('restarts-2026'),
  },
  {
    name: 'failure-has-no-backoff',
    what: 'The instances try a version with a failure mark one right after the other.',
    edits: [{ file: claims, find: 'tryBackoffMs(budget, mark.failures)', replace: '0 * tryBackoffMs(budget, 1)' }],
    caughtBy: plan('restarts-2026'),
  },
  {
    name: 'harm-is-not-marked',
    what: 'A version that makes instances unhealthy after their start reaches all instances.',
    edits: [{ file: ownHarm, find: 'if (reason !== null) this.#mark(', replace: "if (reason === '') this.#mark(" }],
    caughtBy: plan('restarts-3001'),
  },
  {
    name: 'harm-is-lost-in-short-outage',
    what: 'An agent whose command has exited gives up its harm mark after one second without a connection.',
    edits: [
      {
        file: 'packages/delivery/config/src/reports/leased-records.ts',
        find: 'waitAtMost(this.#runtime, leaveMsMax, store())',
        replace: 'waitAtMost(this.#runtime, leaveMsMax / 5, store())',
      },
    ],
    caughtBy: test(
      'packages/verification/simulator/src/instances/harm.test.ts',
      'is held back by a command that exits while its agent %s',
    ),
  },
  {
    name: 'reload-is-not-tested',
    what: 'All instances reload their commands at the same time.',
    edits: [{ file: admission, find: "isKnown ? 'now' : 'reload'", replace: "isKnown ? 'now' : 'now'" }],
    caughtBy: plan('restarts-3001'),
  },
  {
    name: 'stage-counts-wait-for-slot',
    what: "An instance's wait for a slot uses up its deadline.",
    edits: [
      {
        file: 'packages/delivery/delivery/src/rollout/decisions/deadlines.ts',
        find: '    if (hasBegun && clock !== undefined) clock.sinceMs = nowMs;',
        replace: '    if (hasBegun && clock !== undefined) clock.sinceMs += 0;',
      },
    ],
    caughtBy: plan('restarts-107012'),
  },
];
