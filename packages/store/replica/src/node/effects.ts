import type { Effects } from './core-api.ts';

/** True if a turn produced no effects. */
export function hasNoEffects({ batch, messages, answers, parked, directory, link, regions, lives }: Effects): boolean {
  if (messages.size > 0 || answers.length > 0 || parked.length > 0) return false;
  return batch === null && directory === null && link === null && regions === null && lives === undefined;
}

/** The effects of a turn that nothing outside the node may see. */
export function onlyStoring(batch: Effects['batch']): Effects | null {
  if (batch === null) return null;
  return { batch, messages: new Map(), answers: [], parked: [], directory: null, link: null, regions: null };
}
