import { isRecord } from '@skerry/base';
import type { RolloutChoices } from '../repository/repository-types.ts';
import { bakeMsDefault, deadlineMarginMs, settingsProblem } from '../rollout/records/settings.ts';
import type { Mistakes } from './mistakes.ts';
import type { Manifest, RolloutSection, SharedSection } from './manifest-types.ts';

interface Sources {
  readonly manifest: Manifest;
  readonly flags: RolloutChoices;
  readonly mistakes: Mistakes;
}

/** Merges the top level, the entry and the flags, field by field, and checks the result. Without stages, only the flags remain, for a rollout that a protection requires. */
export function rolloutOf(entry: SharedSection, { manifest, flags, mistakes }: Sources): RolloutChoices {
  const sections = entry.rollout === false ? [] : [manifest.rollout, entry.rollout].filter(isSection);
  const given = withoutUndefined(flags);
  const choices = Object.assign({}, ...sections.map(choicesOf), given) as RolloutChoices;
  const { stages = [], bakeMs = bakeMsDefault, deadlineMs = bakeMs + deadlineMarginMs } = choices;
  if (stages.length === 0) return given.stages === undefined ? given : {};
  const fixed = { tolerate: { count: 0 }, hasGate: false, hold: false };
  const checks = [
    { settings: { stages, bakeMs: 1, deadlineMs: 2 }, options: ['stages'], byFlag: given.stages },
    {
      settings: { stages: [{ count: 1 }], bakeMs, deadlineMs },
      options: ['deadline', 'bake'],
      byFlag: given.deadlineMs ?? given.bakeMs,
    },
  ] as const;
  for (const { settings, options, byFlag } of checks) {
    const problem = settingsProblem({ ...fixed, ...settings });
    if (problem === null) continue;
    const places = sections
      .toReversed()
      .flatMap((each) => options.filter((name) => name in each).map((name) => each.place.child(name)));
    mistakes.add(
      places[0]?.line ?? null,
      byFlag === undefined ? problem : `with the flags of this command, ${problem}`,
    );
  }
  return choices;
}

/** The number of instances that the manifest expects. It concerns the monitoring too, so it holds without stages, and no flag replaces it. */
export function statedInstancesOf(entry: SharedSection, manifest: Manifest): number | undefined {
  const sections = entry.rollout === false ? [] : [entry.rollout, manifest.rollout].filter(isSection);
  return sections.find(({ minInstances }) => minInstances !== undefined)?.minInstances;
}

/** Options such as `bake` promise a staged rollout, so a manifest that has them must have stages somewhere. */
export function requireStages(manifest: Manifest): void {
  const places = [manifest, ...(manifest.targets ?? [])].flatMap((each) => (each?.rollout ? [each.rollout] : []));
  // An invalid or misspelled option is missing from its section. It may be `stages`, and was already reported.
  const isIntact = (each: RolloutSection): boolean =>
    isRecord(each.place.value) && Object.keys(each.place.value).every((name) => name in each);
  if (places.some((each) => each.stages !== undefined || !isIntact(each))) return;
  for (const { place, minInstances: _, ...options } of places) {
    const [name] = Object.keys(options);
    if (name !== undefined)
      place.child(name).refuse(`"${name}" has no effect without "stages"; add them, as in stages: [1, 25%, 100%]`);
  }
}

function isSection(rollout: RolloutSection | false | undefined): rollout is RolloutSection {
  return rollout !== undefined && rollout !== false;
}

function choicesOf({ place: _, bake, deadline, ...others }: RolloutSection): RolloutChoices {
  return withoutUndefined({ ...others, bakeMs: bake, deadlineMs: deadline });
}

function withoutUndefined(choices: RolloutChoices): RolloutChoices {
  return Object.fromEntries(Object.entries(choices).filter(([, value]) => value !== undefined));
}
