import { rollouts, type PlantedBug } from './lib/bug.ts';

const controller = 'packages/delivery/src/rollout';
const candidates = 'packages/config/src/candidates.ts';

function bug(name: string, what: string, edit: PlantedBug['edits'][number]): PlantedBug {
  return { name, what, edits: [edit], bench: rollouts };
}

/** Bugs in staged rollouts: one for each check of the simulator's mode. */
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
    find: '    { set: keys.applyRecord(id), value: record },',
    replace:
      '    ...changes.flatMap(({ key, value }) => (value ? [{ set: key, value }] : [])),\n    { set: keys.applyRecord(id), value: record },',
  }),
  bug('rollout-trusts-any-health', 'A healthy report counts although it is about the stored values.', {
    file: `${controller}/evidence.ts`,
    find: "report.rollout === start.id ? report.state : 'baking'",
    replace: 'report.state',
  }),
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
];
