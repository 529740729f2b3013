import { join } from 'node:path';
import { connect } from '@skerry/client';
import { processorMs } from '../../scenarios/lib/processor-time.ts';
import { Region } from '../../support/harness/region.ts';
import { bundledSkerry, repositoryRoot } from '../lib/programs.ts';
import { spreadOf } from '../lib/statistics.ts';
import { textTable } from '../lib/table.ts';

const inFlight = 256;
const keys = 10_000;
const value = 'x'.repeat(256);

/** What nodes are started from. */
const programs = {
  'the bundle': bundledSkerry,
  'the packages, a file for each module': join(repositoryRoot, 'packages', 'apps', 'cli', 'bin', 'skerry.mjs'),
} as const;

export interface Start {
  readonly program: string;
  /** The total CPU time of all nodes until they serve consistent calls. */
  readonly processorMsToReady: number;
  /** In each second from the start of the nodes on. */
  readonly seconds: readonly { readonly sets: number; readonly processorMs: number }[];
}

export interface StartOptions {
  readonly nodes: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly folder: string;
  readonly say: (line: string) => void;
}

/** What a region that has just been started does in each of its first seconds, with a client that is warm. */
export async function measureStarts({ rounds, say, ...options }: StartOptions): Promise<Start[]> {
  const ways = Object.entries(programs);
  const starts: Start[] = [];
  // Round 0 warms the client.
  for (let round = 0; round <= rounds; round++) {
    for (const [program, bin] of round % 2 === 0 ? ways : ways.toReversed()) {
      say(`Start ${round} of ${rounds}: ${program}…`);
      const folder = join(options.folder, `start-${round}-${starts.length}-${program.length}`);
      const start = await measureStart(program, bin, { ...options, folder });
      if (round > 0) starts.push(start);
    }
  }
  return starts;
}

async function measureStart(
  program: string,
  bin: string,
  { nodes, seconds, folder }: Omit<StartOptions, 'rounds' | 'say'>,
): Promise<Start> {
  const startMs = performance.now();
  const region = await Region.start({ nodes, folder, bin, settings: { unsafeFaultInjection: false } });
  const used = (): number => region.nodes.reduce((sum, { pid }) => sum + processorMs(pid), 0);
  const processorMsToReady = used();
  const db = await connect({ endpoints: region.nodes.map(({ clientUrl }) => clientUrl) });
  const samples = Array.from({ length: seconds }, () => ({ sets: 0, processorMs: 0 }));
  const second = (): number => Math.floor((performance.now() - startMs) / 1_000);
  let usedMs = processorMsToReady;
  let count = 0;
  const account = (): void => {
    const sample = samples[Math.min(second(), seconds) - 1];
    const nowMs = used();
    if (sample !== undefined) sample.processorMs += nowMs - usedMs;
    usedMs = nowMs;
  };
  const timer = setInterval(account, 1_000);
  const call = async (): Promise<void> => {
    for (let at = second(); at < seconds; at = second()) {
      await db.set(`key-${count++ % keys}`, value);
      const sample = samples[second()];
      if (sample !== undefined) sample.sets++;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, call));
  clearInterval(timer);
  account();
  await db.close();
  await region.stop();
  return { program, processorMsToReady, seconds: samples };
}

export function startTable(starts: readonly Start[]): string {
  const ways = [...new Set(starts.map(({ program }) => program))];
  const median = (program: string, of: (start: Start) => number): string =>
    Math.round(spreadOf(starts.filter((start) => start.program === program).map(of)).median).toLocaleString('en-GB');
  const length = starts[0]?.seconds.length ?? 0;
  const rows = Array.from({ length }, (_, i) => [
    `${i + 1}`,
    ...ways.map((program) => median(program, ({ seconds }) => seconds[i]?.sets ?? 0)),
  ]);
  const all = (start: Start): number => start.seconds.reduce((sum, { sets }) => sum + sets, 0);
  const microsPerSet = (start: Start): number =>
    (1_000 * start.seconds.reduce((sum, { processorMs: ms }) => sum + ms, 0)) / all(start);
  return textTable(
    ['second since the start', ...ways],
    [
      ...rows,
      ['all sets', ...ways.map((program) => median(program, all))],
      ['node CPU time per set, µs', ...ways.map((program) => median(program, microsPerSet))],
      ['node CPU time until ready, ms', ...ways.map((program) => median(program, (start) => start.processorMsToReady))],
    ],
  );
}
