export { JobRunner } from './job-runner.ts';
export type * from './jobs.ts';
export { KeyPatterns, patternProblem, prefixesOf } from './key-patterns.ts';
export { runWithin } from './time-limit.ts';
