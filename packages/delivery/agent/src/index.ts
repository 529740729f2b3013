import type { AgentOptions } from './run-agent.ts';

export type { LayoutName } from './file-set.ts';
export { isUrl } from './hooks.ts';
export { layersProblem, splitLayers } from './layers.ts';
export type { Log } from './log.ts';
export type { AgentOptions, RestartOptions } from './run-agent.ts';

/** Runs the agent, and resolves to its exit code. Its modules load only now, so that help and usage errors do not wait for them. */
export async function runAgent(options: AgentOptions): Promise<number> {
  return (await import('./run-agent.ts')).runAgent(options);
}
