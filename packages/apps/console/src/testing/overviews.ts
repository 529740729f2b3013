import type { OpenOverview, PrefixOverview } from '@skerry/delivery';

export const calm: PrefixOverview = {
  prefix: 'a/',
  applied: null,
  instances: 9,
  expected: 1,
  backlog: { count: 0, groups: [] },
  baking: 0,
  unhealthy: 0,
  unknown: 0,
  rollout: { state: 'none' },
};

export const running: OpenOverview = {
  state: 'open',
  id: 'a1',
  held: false,
  unattended: false,
  failure: null,
  stage: null,
  summary: null,
};

export const failure = { name: 'web-1', process: 'p1', region: 'north', reason: 'bad timeout', afterMs: 5 } as const;
