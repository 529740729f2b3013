import type { ChangeLine } from '@skerry/delivery';

export interface ChangeBadge {
  readonly tone: 'wrong' | 'soon';
  readonly text: string;
}

/** The reasons why a line of a prefix's changes needs attention. */
export function badgesOf({
  kind,
  commit,
  bypass,
  rules,
  lost,
}: Pick<ChangeLine, 'kind' | 'commit' | 'bypass' | 'rules' | 'lost'>): ChangeBadge[] {
  const badges: ChangeBadge[] = [];
  if (bypass !== null) badges.push({ tone: 'wrong', text: 'bypass' });
  if (lost !== undefined) badges.push({ tone: 'wrong', text: 'lost a merge' });
  if (rules?.some(({ weakenings }) => weakenings.length > 0) === true)
    badges.push({ tone: 'soon', text: 'check the rule' });
  if (kind === 'write' && commit === null && (rules ?? lost) === undefined)
    badges.push({ tone: 'soon', text: 'no commit' });
  return badges;
}
