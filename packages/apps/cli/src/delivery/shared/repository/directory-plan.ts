import {
  commitText,
  earlierVerdicts,
  excluding,
  readHead,
  unreachableRegions,
  unreachableWarning,
  verdictWarning,
  type EarlierVerdict,
  type Head,
  type Plan,
} from '@skerry/delivery';
import { planJson } from '../plan/plan-output.ts';
import { planDirectory, type PlanFlags } from '../plan/planning.ts';
import { hasChanges } from '../plan/plan-wording.ts';
import { visible } from '../../../shared/output/format.ts';
import { waitOptions, type Invocation } from '../../../shared/invocation/command.ts';

/** The plan of one directory, and what `plan` and `apply` need to know beyond its keys. */
export interface DirectoryPlan {
  readonly plan: Plan;
  /** The commit around the directory, if git can tell. */
  readonly head: Head | undefined;
  readonly isExcluded: (path: string) => boolean;
  /** The regions that the plan could not catch up with. */
  readonly unreachable: readonly string[];
  readonly verdicts: readonly EarlierVerdict[];
  /** The fields of the JSON output that describe the plan. */
  readonly json: () => object;
}

/** Plans a directory, and warns of a manifest that manages its prefix, of unreachable regions, and of earlier verdicts on its changes. */
export async function planWithContext(
  invocation: Invocation,
  directory: string,
  flags: PlanFlags,
): Promise<DirectoryPlan> {
  const { terminal } = invocation;
  const [db, call] = [invocation.db, waitOptions(flags, terminal)];
  const [head, unreachable, isExcluded] = await Promise.all([
    readHead(directory),
    unreachableRegions(db, flags.prefix, call),
    excluding(flags.exclude ?? []),
  ]);
  const plan = await planDirectory(invocation, directory, flags);
  const verdicts = await earlierVerdicts(db, plan, { ...call, commit: head?.hash });
  const warnings = [
    ...manifestWarnings(plan),
    ...(unreachable.length === 0 ? [] : [unreachableWarning(unreachable)]),
    ...verdicts.map(verdictWarning),
  ];
  for (const warning of warnings) terminal.err(`Warning: ${visible(warning)}\n`);
  const json = (): object => ({
    ...planJson(plan, flags),
    ...(unreachable.length > 0 && { unreachable }),
    ...(verdicts.length > 0 && { verdicts }),
  });
  return { plan, head, isExcluded, unreachable, verdicts, json };
}

/** Only the apply of a manifest records a commit. A record of release 0.5 lacks the manifest's path. */
function manifestWarnings(plan: Plan): string[] {
  const { commit, manifest } = plan.record ?? {};
  if (commit === undefined || !hasChanges(plan)) return [];
  return [
    `${plan.prefix} is managed by ${manifest === undefined ? 'a manifest' : `the manifest ${manifest}`}, and was applied from the commit ${JSON.stringify(commitText(commit))}. This directory replaces those values until the manifest is applied again; to keep a change, make it in that repository`,
  ];
}
