import type { Effects } from './replica-api.ts';

/** True if a turn produced no effects. */
export function hasNoEffects({ batch, messages, answers, parked, directory, link, regions }: Effects): boolean {
  if (messages.size > 0 || answers.length > 0 || parked.length > 0) return false;
  return batch === null && directory === null && link === null && regions === null;
}
