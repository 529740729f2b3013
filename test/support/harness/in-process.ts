import { onTestFinished } from 'vitest';
import { runCli } from '../../../packages/apps/cli/src/program.ts';
import { testTerminal, type TestTerminalOptions } from '../../../packages/apps/cli/src/testing/test-terminal.ts';
import { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';
import type { CommandResult } from './cli.ts';
import type { Region } from './region.ts';
import type { Settings } from './settings.ts';

/** Runs real nodes in this process, on free ports, until the test ends. `own` has the settings of individual nodes. */
export async function startRegion(
  names: readonly string[],
  settings: Settings = {},
  own: Readonly<Record<string, Settings>> = {},
): Promise<TestRegion> {
  const region = await TestRegion.plan(names, settings);
  onTestFinished(() => region.stop());
  await region.found(own);
  await region.ready();
  return region;
}

export function endpointOf(region: TestRegion, name: string): string {
  return `ws://127.0.0.1:${region.node(name).ports[0]}`;
}

export async function skerry(
  endpoint: string,
  words: readonly string[],
  options: TestTerminalOptions = {},
): Promise<CommandResult> {
  const terminal = testTerminal({ ...options, env: { SKERRY_ENDPOINTS: endpoint, ...options.env } });
  const code = await runCli(words, terminal);
  return { code, out: terminal.printed(), err: terminal.errors() };
}

/** Runs a command against the first node of a region. Resolves to its standard output if it succeeds, and rejects otherwise. */
export async function outputIn({ nodes }: Region, words: readonly string[]): Promise<string> {
  const { code, out, err } = await skerry(nodes[0]?.clientUrl ?? '', words);
  if (code !== 0) throw new Error(`skerry ${words.join(' ')} exited with ${code}\n${out}${err}`);
  return out;
}
