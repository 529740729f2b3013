export { runSeed, type RunOptions, type RunResult } from './run-seed.ts';
export { main } from './main.ts';
export { adjustOfFlags } from './modes.ts';
export { parseRegression, replay, shrinkSeed, type Regression } from './shrink.ts';
export { EventQueue } from './event-queue.ts';
