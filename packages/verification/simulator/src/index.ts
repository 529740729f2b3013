export { planFromJson, planToJson, type JsonObject } from './framework/plan-json.ts';
export { RefusedOptions } from './framework/planner.ts';
export { main } from './main.ts';
export { drawPlan } from './options.ts';
export type { Plan } from './plan.ts';
export { runPlan, type RunOptions, type RunResult } from './runner.ts';
export { EventQueue } from '@skerry/testing/internal';
