import { plan, test, type PlantedBug } from './lib/bug.ts';

const controller = 'packages/delivery/delivery/src/rollout';
const candidates = 'packages/delivery/config/src/values/candidates.ts';

/** Bugs in staged rollouts: one for each check of the simulator's mode. Tests catch those that few seeds reach. */
export const rolloutBugs: readonly PlantedBug[] = [
  {
    name: 'rollout-ignores-selection',
    what: 'Every instance runs the candidate of the current rollout.',
    edits: [
      {
        file: candidates,
        find: '    this.#begin(stored);',
        replace: '    if (this.current !== null) this.select(this.current, nowMs);\n    this.#begin(stored);',
      },
    ],
    caughtBy: plan('rollouts-5024'),
  },
  {
    name: 'rollout-runs-part',
    what: 'An instance runs a candidate without its first change.',
    edits: [
      {
        file: candidates,
        find: '...(this.trial?.changes ?? [])];',
        replace: '...(this.trial?.changes.slice(1) ?? [])];',
      },
    ],
    caughtBy: plan('rollouts-101019'),
  },
  {
    name: 'rollout-start-writes-keys',
    what: 'The start writes the keys, so every reader sees the candidate.',
    edits: [
      {
        file: `${controller}/starting/start.ts`,
        find: '    { set: keys.undo(id), value: JSON.stringify(undo) },',
        replace:
          '    ...changes.flatMap(({ key, value }) => (value ? [{ set: key, value }] : [])),\n    { set: keys.undo(id), value: JSON.stringify(undo) },',
      },
    ],
    caughtBy: plan('rollouts-5024'),
  },
  {
    name: 'rollout-trusts-any-health',
    what: 'A healthy report counts, and needs no confirmation, although it is about the stored values.',
    edits: [
      {
        file: `${controller}/decisions/members.ts`,
        find: "report.rollout === id ? report.state : 'baking'",
        replace: 'report.state',
      },
      {
        file: `${controller}/decisions/evidence.ts`,
        find: 'return report.confirms?.includes(nonce) !== true;',
        replace: 'return report.rollout !== null && report.confirms?.includes(nonce) !== true;',
      },
    ],
    caughtBy: test(
      `${controller}/decisions/evidence.test.ts`,
      'replaces an instance that reports being unaffected with an instance that reads other layers',
    ),
  },
  {
    name: 'rollout-skips-bake',
    what: 'An instance reports healthy on a candidate before the bake time has passed.',
    edits: [{ file: candidates, find: 'bakeMs: start.bakeMs,', replace: 'bakeMs: 0,' }],
    caughtBy: plan('rollouts-5024'),
  },
  {
    name: 'rollout-ignores-abort',
    what: 'An instance keeps running a candidate after the abort.',
    edits: [
      {
        file: candidates,
        find: 'if (view?.isAborted === true || isHotfixed) return this.drop();',
        replace: 'if (isHotfixed) return this.drop();',
      },
    ],
    caughtBy: plan('rollouts-5024'),
  },
  {
    name: 'rollout-returns-after-promotion',
    what: 'An instance drops a promoted candidate before its keys have arrived.',
    edits: [{ file: candidates, find: '    this.#promoted.push(trial);\n', replace: '' }],
    caughtBy: plan('rollouts-101019'),
  },
  {
    name: 'rollout-keeps-promoted',
    what: 'An instance keeps a promoted candidate although the stored keys are newer.',
    edits: [
      {
        file: candidates,
        find: "if (position === 'equal' || position === 'newer') return false;",
        replace: "if (position === 'equal' && change.replaces === null) return false;",
      },
    ],
    caughtBy: plan('rollouts-106017'),
  },
  {
    name: 'rollout-ignores-layers',
    what: 'A change counts as run by every instance that reads its key, even if an override hides it.',
    edits: [
      {
        file: 'packages/store/delivery-records/src/rollout-effect.ts',
        find: '.some((stack) => takesEffect(key, stack))',
        replace: '.some((stack) => takesEffect(key, stack) || stack.length > 0)',
      },
    ],
    caughtBy: plan('rollouts-5024'),
  },
  {
    name: 'rollout-credits-hidden-keys',
    what: 'The controller credits a selected instance with all changes, whichever of them it reports.',
    edits: [
      {
        file: `${controller}/decisions/effects.ts`,
        find: 'decodeIndexes(runs, this.#changes.length)',
        replace: 'decodeIndexes(undefined, this.#changes.length)',
      },
    ],
    caughtBy: plan('rollouts-106017'),
  },
  {
    name: 'rollout-trusts-dead-instances',
    what: 'A healthy report counts until its lease expires, although its process has died.',
    edits: [
      {
        file: `${controller}/decisions/evidence.ts`,
        find: 'return report.confirms?.includes(nonce) !== true;',
        replace: 'return false;',
      },
    ],
    caughtBy: plan('rollouts-211017'),
  },
  {
    name: 'rollout-omits-unreachable-region',
    what: 'The keys that only the instances of an unreachable region would run are not named.',
    edits: [
      {
        file: `${controller}/decisions/gaps.ts`,
        find: '    const { name, region, reads } = report;\n',
        replace:
          '    if (!isReachable(report, situation.reachable)) continue;\n    const { name, region, reads } = report;\n',
      },
    ],
    caughtBy: plan('rollouts-106017'),
  },
  {
    name: 'rollout-stays-registered-at-home',
    what: 'An instance that has failed over does not register through the region that serves it.',
    edits: [
      {
        file: 'packages/delivery/config/src/reports/registration.ts',
        find: 'return client.connection?.region ?? null;',
        replace: 'return client.home;',
      },
    ],
    caughtBy: plan('rollouts-101007'),
  },
  {
    name: 'rollout-omits-longer-prefix',
    what: 'Instances under a longer prefix are not named.',
    edits: [
      { file: `${controller}/decisions/gaps.ts`, find: 'of outsiders) {', replace: 'of outsiders.slice(0, 0)) {' },
    ],
    caughtBy: plan('rollouts-303019'),
  },
  {
    name: 'rollout-promotes-despite-refuse',
    what: 'The setting `refuse` does not stop a rollout with untested keys.',
    edits: [
      {
        file: `${controller}/decisions/gaps.ts`,
        find: "if (setting !== 'refuse' || !hasGaps(gaps)) return null;",
        replace: "if (setting !== 'refuse' || !hasGaps(gaps) || gaps.keys.length > 0) return null;",
      },
    ],
    caughtBy: test(`${controller}/decisions/evidence.test.ts`, 'stops a rollout whose setting is `refuse`'),
  },
  {
    name: 'rollout-bakes-while-sick',
    what: 'The bake of a sick instance begins before it has recovered.',
    edits: [
      {
        file: 'packages/delivery/config/src/state/bake.ts',
        find: 'if (this.isRecovering) this.#bakedMs = nowMs + this.trial.bakeMs;',
        replace: 'if (this.isRecovering) this.#bakedMs = (this.#appliedMs ?? nowMs) + this.trial.bakeMs;',
      },
    ],
    caughtBy: plan('rollouts-101007'),
  },
  {
    name: 'rollout-fails-on-clean-stop',
    what: 'An instance that stops cleanly counts as disappeared.',
    edits: [
      {
        file: `${controller}/decisions/members.ts`,
        find: 'notice !== undefined || selection?.stopped === true;',
        replace: 'selection?.stopped === true;',
      },
    ],
    caughtBy: plan('rollouts-101019'),
  },
  {
    name: 'rollout-reports-sick-as-back',
    what: 'An instance is reported as back although it is unhealthy.',
    edits: [
      {
        file: `${controller}/status/outcome.ts`,
        find: "if (state === 'healthy') return { name, kind: 'returned', isFinal: true };",
        replace: "if (rollout === null) return { name, kind: 'returned', isFinal: true };",
      },
    ],
    caughtBy: plan('rollouts-302007'),
  },
  {
    name: 'rollout-ignores-other-failures',
    what: 'An instance keeps running a candidate that has failed on another instance.',
    edits: [
      {
        file: 'packages/delivery/config/src/reports/record-watches.ts',
        find: "statesOf(keys.failure(id, ''), true, watch)",
        replace: "statesOf(keys.failure(id, 'nobody'), true, watch)",
      },
    ],
    caughtBy: test(
      'packages/delivery/config/src/instance/evidence.test.ts',
      'declines a rollout after %s, whether or not the candidate has begun',
    ),
  },
  {
    name: 'rollout-ignores-heartbeat',
    what: 'An apply aborts a rollout as unattended although its controller is running.',
    edits: [
      {
        file: `${controller}/status/status.ts`,
        find: 'hasHeartbeat: records.hasHeartbeat(id),',
        replace: 'hasHeartbeat: false,',
      },
    ],
    caughtBy: test(`${controller}/decisions/evidence.test.ts`, 'spares a rollout that %s, until an instance fails'),
  },
  {
    name: 'rollout-keeps-stop-notices',
    what: 'The cleanup leaves stop notices behind.',
    edits: [
      {
        file: `${controller}/records/records.ts`,
        find: "if (kind === 'stopped') return this.notices.get(id ?? '')?.rollout ?? null;",
        replace: "if (kind === 'stopped') return null;",
      },
    ],
    caughtBy: plan('rollouts-101019'),
  },
  {
    name: 'rollout-undoes-before-apply',
    what: 'An undo without an ID reverts a rollout that a later apply has followed.',
    edits: [
      {
        file: `${controller}/control/undo.ts`,
        find: 'if (hasLaterApply && named === undefined)',
        replace: "if (hasLaterApply && named === '')",
      },
    ],
    caughtBy: test(
      'packages/verification/simulator/src/rollouts/undo.test.ts',
      'an undo after a later apply is refused, unless it names its rollout',
    ),
  },
  {
    name: 'rollout-loses-evicted-instances',
    what: 'An instance does not notice that the eviction of its region has deleted its report.',
    edits: [
      {
        file: 'packages/delivery/config/src/reports/registration.ts',
        find: 'if (valid && value === null)',
        replace: 'if (!valid && value === null)',
      },
    ],
    caughtBy: test(
      'packages/verification/simulator/src/fleet/eviction.test.ts',
      'an instance registers again when its region rejoins after an eviction, which has deleted its report',
    ),
  },
];
