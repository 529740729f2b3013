import {
  earlierVerdicts,
  excluding,
  readHead,
  unreachableRegions,
  unreachableWarning,
  verdictWarning,
  type Head,
  type Plan,
} from '@skerry/delivery';
import { planJson } from '../delivery/plan-output.ts';
import { clientOf, planDirectory, type PlanFlags } from '../delivery/planning.ts';
import { visible } from '../output/format.ts';
import { callOptions, type Session } from '../session/command.ts';

/** The plan of one directory, and what `plan` and `apply` need to know beyond its keys. */
export interface DirectoryPlan {
  readonly plan: Plan;
  /** The commit around the directory, if git can tell. */
  readonly head: Head | undefined;
  readonly isExcluded: (path: string) => boolean;
  /** The fields of the JSON output that describe the plan. */
  readonly json: () => object;
}

/** Plans a directory, and warns of unreachable regions and of earlier verdicts on its changes. */
export async function planWithContext(session: Session, directory: string, flags: PlanFlags): Promise<DirectoryPlan> {
  const { terminal } = session;
  const [db, call] = [clientOf(session), callOptions(flags, terminal)];
  const [head, unreachable, isExcluded] = await Promise.all([
    readHead(directory),
    unreachableRegions(db, flags.prefix, call),
    excluding(flags.exclude ?? []),
  ]);
  const plan = await planDirectory(session, directory, flags);
  const verdicts = await earlierVerdicts(db, plan, { ...call, commit: head?.hash });
  const warnings = [
    ...(unreachable.length === 0 ? [] : [unreachableWarning(unreachable)]),
    ...verdicts.map(verdictWarning),
  ];
  for (const warning of warnings) terminal.err(`Warning: ${visible(warning)}\n`);
  const json = (): object => ({
    ...planJson(plan, flags),
    ...(unreachable.length > 0 && { unreachable }),
    ...(verdicts.length > 0 && { verdicts }),
  });
  return { plan, head, isExcluded, json };
}
