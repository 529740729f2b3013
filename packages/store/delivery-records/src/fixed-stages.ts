import type { ChangeRule, Protection } from './change-rules.ts';
import { parseStage, stageText, type Stage } from './stages.ts';

/* What a protection with `stages` or `minBakeMs` requires of a rollout (I31). Nodes enforce it, and `apply` refuses by the same rules. */

/** The settings of a rollout that a protection can fix. */
export interface Staging {
  readonly stages: readonly Stage[];
  readonly bakeMs: number;
}

/** True for a protection with stages or a minimum bake time. */
export function fixesStages(rule: ChangeRule): boolean {
  return rule.kind === 'protection' && (rule.stages !== undefined || rule.minBakeMs !== undefined);
}

export function fixedStagesOf({ stages = [] }: Protection): Stage[] {
  return stages.flatMap((text) => parseStage(text) ?? []);
}

/** Returns what the protection requires and the rollout lacks, as a noun phrase, or null if the rollout conforms. */
export function stagingConflict(rule: Protection, { stages, bakeMs }: Staging): string | null {
  const [fixed, own] = [fixedStagesOf(rule).map(stageText), stages.map(stageText)];
  const { minBakeMs = 0 } = rule;
  const conflicts = [];
  if (fixed.some((stage, at) => stage !== own[at]))
    conflicts.push(`stages that begin with ${fixed.join(',')} (not ${own.join(',')})`);
  if (bakeMs < minBakeMs) conflicts.push(`a bake time of at least ${timeText(minBakeMs)} (not ${timeText(bakeMs)})`);
  return conflicts.length === 0 ? null : conflicts.join(' and ');
}

/** A form that `--bake` accepts. */
function timeText(ms: number): string {
  return ms % 1_000 === 0 ? `${ms / 1_000}s` : `${ms}ms`;
}
