export { planFromJson, planToJson, type JsonObject } from './framework/plan-json.ts';
export { main } from './main.ts';
export { drawPlan, optionsOfFlags } from './options.ts';
export type { Plan } from './plan.ts';
export { runPlan, type RunOptions, type RunResult } from './runner.ts';
export { EventQueue } from './event-queue.ts';
