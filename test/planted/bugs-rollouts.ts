import { rollouts, tests, type PlantedBug } from './lib/bug.ts';

const controller = 'packages/delivery/src/rollout';
const candidates = 'packages/config/src/candidates.ts';

function bug(name: string, what: string, ...edits: PlantedBug['edits']): PlantedBug {
  return { name, what, edits, bench: rollouts };
}

/** Bugs in staged rollouts: one for each check of the simulator's mode. Unit tests catch the two that few seeds reach. */
export const rolloutBugs: readonly PlantedBug[] = [
  bug('rollout-ignores-selection', 'Every instance runs the candidate of the current rollout.', {
    file: candidates,
    find: '    this.#begin(stored);',
    replace: '    if (this.current !== null) this.select(this.current, nowMs);\n    this.#begin(stored);',
  }),
  bug('rollout-runs-part', 'An instance runs a candidate without its first change.', {
    file: candidates,
    find: '...(this.trial?.changes ?? [])];',
    replace: '...(this.trial?.changes.slice(1) ?? [])];',
  }),
  bug('rollout-start-writes-keys', 'The start writes the keys, so every reader sees the candidate.', {
    file: `${controller}/start.ts`,
    find: '    { set: keys.undo(id), value: JSON.stringify(undo) },',
    replace:
      '    ...changes.flatMap(({ key, value }) => (value ? [{ set: key, value }] : [])),\n    { set: keys.undo(id), value: JSON.stringify(undo) },',
  }),
  bug(
    'rollout-trusts-any-health',
    'A healthy report counts, and needs no confirmation, although it is about the stored values.',
    {
      file: `${controller}/members.ts`,
      find: "report.rollout === id ? report.state : 'baking'",
      replace: 'report.state',
    },
    {
      file: `${controller}/evidence.ts`,
      find: 'return report.confirms?.includes(nonce) !== true;',
      replace: 'return report.rollout !== null && report.confirms?.includes(nonce) !== true;',
    },
  ),
  bug('rollout-skips-bake', 'An instance reports healthy on a candidate before the bake time has passed.', {
    file: candidates,
    find: 'bakeMs: start.bakeMs,',
    replace: 'bakeMs: 0,',
  }),
  bug('rollout-ignores-abort', 'An instance keeps running a candidate after the abort.', {
    file: candidates,
    find: 'if (view?.isAborted === true || isHotfixed) return this.drop();',
    replace: 'if (isHotfixed) return this.drop();',
  }),
  bug('rollout-returns-after-promotion', 'An instance drops a promoted candidate before its keys have arrived.', {
    file: candidates,
    find: '    this.#promoted.push(trial);\n',
    replace: '',
  }),
  bug('rollout-keeps-promoted', 'An instance keeps a promoted candidate although the stored keys are newer.', {
    file: candidates,
    find: "if (position === 'equal' || position === 'newer') return false;",
    replace: "if (position === 'equal' && change.replaces === null) return false;",
  }),
  bug(
    'rollout-ignores-layers',
    'A change counts as run by every instance that reads its key, even if an override hides it.',
    {
      file: 'packages/api/src/rollout-effect.ts',
      find: '.some((stack) => takesEffect(key, stack))',
      replace: '.some((stack) => takesEffect(key, stack) || stack.length > 0)',
    },
  ),
  bug(
    'rollout-credits-hidden-keys',
    'The controller credits a selected instance with all changes, whichever of them it reports.',
    {
      file: `${controller}/effects.ts`,
      find: 'decodeIndexes(runs, this.#changes.length)',
      replace: 'decodeIndexes(undefined, this.#changes.length)',
    },
  ),
  bug(
    'rollout-trusts-dead-instances',
    'A healthy report counts until its lease expires, although its process has died.',
    {
      file: `${controller}/evidence.ts`,
      find: 'return report.confirms?.includes(nonce) !== true;',
      replace: 'return false;',
    },
  ),
  bug(
    'rollout-omits-unreachable-region',
    'The keys that only the instances of an unreachable region would run are not named.',
    {
      file: `${controller}/gaps.ts`,
      find: '    const { name, region, state, reads } = report;\n',
      replace:
        '    if (!isReachable(report, reachable)) continue;\n    const { name, region, state, reads } = report;\n',
    },
  ),
  bug(
    'rollout-stays-registered-at-home',
    'An instance that has failed over does not register through the region that serves it.',
    {
      file: 'packages/config/src/registration.ts',
      find: 'return client.connection?.region ?? null;',
      replace: 'return client.home;',
    },
  ),
  bug('rollout-omits-longer-prefix', 'Instances under a longer prefix are not named.', {
    file: `${controller}/gaps.ts`,
    find: 'of outsiders) {',
    replace: 'of outsiders.slice(0, 0)) {',
  }),
  {
    ...bug('rollout-promotes-despite-refuse', 'The setting `refuse` does not stop a rollout with untested keys.', {
      file: `${controller}/gaps.ts`,
      find: "if (setting !== 'refuse' || !hasGaps(gaps)) return null;",
      replace: "if (setting !== 'refuse' || !hasGaps(gaps) || gaps.keys.length > 0) return null;",
    }),
    bench: tests('packages/delivery/src/rollout/evidence.test.ts'),
  },
  bug('rollout-bakes-while-sick', 'The bake of a sick instance begins before it has recovered.', {
    file: 'packages/config/src/bake.ts',
    find: 'if (this.isRecovering) this.#bakedMs = nowMs + this.trial.bakeMs;',
    replace: 'if (this.isRecovering) this.#bakedMs = (this.#appliedMs ?? nowMs) + this.trial.bakeMs;',
  }),
  bug('rollout-fails-on-clean-stop', 'An instance that stops cleanly counts as disappeared.', {
    file: `${controller}/members.ts`,
    find: 'notice !== undefined || selection?.stopped === true;',
    replace: 'selection?.stopped === true;',
  }),
  bug('rollout-reports-sick-as-back', 'An instance is reported as back although it is unhealthy.', {
    file: `${controller}/outcome.ts`,
    find: "if (state === 'healthy') return { name, kind: 'returned', isFinal: true };",
    replace: "if (rollout === null) return { name, kind: 'returned', isFinal: true };",
  }),
  {
    ...bug(
      'rollout-ignores-other-failures',
      'An instance keeps running a candidate that has failed on another instance.',
      {
        file: 'packages/config/src/record-watches.ts',
        find: "statesOf(keys.failure(id, ''), true, watch)",
        replace: "statesOf(keys.failure(id, 'nobody'), true, watch)",
      },
    ),
    bench: tests('packages/config/src/evidence.test.ts'),
  },
  bug('rollout-ignores-heartbeat', 'An apply aborts a rollout as unattended although its controller is running.', {
    file: `${controller}/status.ts`,
    find: 'hasHeartbeat: records.hasHeartbeat(id),',
    replace: 'hasHeartbeat: false,',
  }),
  bug('rollout-keeps-stop-notices', 'The cleanup leaves stop notices behind.', {
    file: `${controller}/records.ts`,
    find: "if (kind === 'stopped') return this.notices.get(id ?? '')?.rollout ?? null;",
    replace: "if (kind === 'stopped') return null;",
  }),
  bug('rollout-undoes-before-apply', 'An undo without an ID reverts a rollout that a later apply has followed.', {
    file: `${controller}/undo.ts`,
    find: 'if (hasLaterApply && named === undefined)',
    replace: "if (hasLaterApply && named === '')",
  }),
];
