export { runSeed, type RunOptions, type RunResult } from './run-seed.ts';
export { main } from './main.ts';
export { parseRegression, replay, shrinkSeed, type Regression } from './shrink.ts';
export { withBank, withUsers } from './draw-users.ts';
export { withPlacement } from './placement.ts';
export { EventQueue } from './event-queue.ts';
export { withReturns } from './returns/plan.ts';
export { withSplits } from './splits.ts';
