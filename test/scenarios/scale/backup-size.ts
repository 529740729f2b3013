import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { startCli } from '../../support/harness/cli.ts';
import { withRegion, type Region } from '../../support/harness/region.ts';
import { fill } from '../lib/many-keys.ts';
import { memoryMiB } from '../lib/memory.ts';
import { PacedWriter, sharedNowMs } from '../lib/paced-writers.ts';
import { processorMs } from '../lib/processor-time.ts';
import { percentiles, type Figure, type Scenario } from '../lib/scenario.ts';

/** Ten times the keys may take so many times as long for each. */
const slowerMax = 1.5;
const mebibyte = 1_024 * 1_024;

/** What one command took. */
interface Run {
  readonly name: string;
  readonly ms: number;
  /** The CPU time of the command and of all nodes, which other load on the machine barely affects. */
  readonly busyMs: number;
  readonly commandMiB: number;
  /** The most that any node had, memory maps aside. */
  readonly nodeMiB: number;
  /** Of another client's sets meanwhile, from when each was due. */
  readonly delays: readonly number[];
}

/** One trial is one key. */
export const backupSize: Scenario = {
  name: 'backup-size',
  summary:
    'save, verify and restore so many keys of 256 bytes while another client writes: time and memory, against a tenth',
  trials: 1_000_000,
  run: async ({ trials, short = false, say }) => {
    const large = await runAll(trials, say);
    if (short) return { figures: figuresOf(large, trials), violations: large.violations };
    const small = await runAll(trials / 10, say);
    const slower = large.runs.map(({ name, busyMs }, index): Figure => {
      const value = busyMs / 10 / (small.runs[index]?.busyMs ?? Number.NaN);
      return {
        name: `${name}: processor time of a key, against a tenth of them`,
        value,
        unit: 'times',
        max: slowerMax,
      };
    });
    return {
      figures: [...figuresOf(small, trials / 10), ...figuresOf(large, trials), ...slower],
      violations: [...small.violations, ...large.violations],
    };
  },
};

interface Found {
  readonly runs: readonly Run[];
  readonly fileMiB: number;
  readonly violations: readonly string[];
}

function figuresOf({ runs, fileMiB }: Found, keys: number): Figure[] {
  return [
    { name: `${keys} keys: the file`, value: fileMiB, unit: 'MiB' },
    ...runs.flatMap(({ name, ms, busyMs, commandMiB, nodeMiB, delays }): Figure[] => [
      { name: `${keys} keys, ${name}`, value: ms, unit: 'ms' },
      { name: `${keys} keys, ${name}: processor time`, value: busyMs, unit: 'ms' },
      { name: `${keys} keys, ${name}: memory of the command`, value: commandMiB, unit: 'MiB' },
      { name: `${keys} keys, ${name}: memory of a node`, value: nodeMiB, unit: 'MiB' },
      ...(delays.length === 0 ? [] : percentiles(`${keys} keys, ${name}: another client's set`, delays)),
    ]),
  ];
}

async function runAll(keys: number, say: (line: string) => void): Promise<Found> {
  return withRegion({}, async (source) => {
    await fill(source, keys, say);
    const file = join(source.folder, 'backup.jsonl');
    const violations: string[] = [];
    const runs: Run[] = [];
    const run = async (region: Region, expected: string, ...words: readonly string[]): Promise<void> => {
      const { out, ...measured } = await measure(region, words);
      say(`${keys} keys, ${measured.name}: ${Math.round(measured.ms)} ms`);
      runs.push(measured);
      if (!out.includes(expected)) violations.push(`${measured.name} said ${out.trim()}, not ${expected}`);
    };
    const ofKeys = ['--prefix', 'key/'];
    await run(source, `saved ${keys} keys`, 'save', file, ...ofKeys);
    await run(source, `whole: ${keys} keys`, 'verify', file);
    await run(source, `${keys} already existed`, 'restore', file, '--mode', 'merge', ...ofKeys);
    // Overwrite every key, so that the rewind has something to restore.
    await fill(source, keys, say);
    await run(source, `restored ${keys} keys`, 'restore', file, '--mode', 'rewind', '--yes', ...ofKeys);
    await withRegion({}, (target) => run(target, `restored ${keys} keys`, 'restore', file, '--as', 'new', ...ofKeys));
    return { runs, fileMiB: statSync(file).size / mebibyte, violations };
  });
}

async function measure(region: Region, words: readonly string[]): Promise<Run & { readonly out: string }> {
  const isNew = words.includes('new');
  // A region that is to be new has no keys of others.
  const quiet = isNew
    ? null
    : await PacedWriter.start(region.nodes, { prefix: 'quiet/', keyCount: 100, perSecond: 100, openMax: 10_000 });
  const endpoints = region.nodes.map(({ clientUrl }) => clientUrl).join();
  const nodesMs = (): number => region.running.reduce((sum, { pid }) => sum + processorMs(pid), 0);
  const [fromMs, nodesFromMs] = [sharedNowMs(), nodesMs()];
  const command = startCli(['backup', ...words], { env: { SKERRY_ENDPOINTS: endpoints }, isAttached: true });
  const { child } = command;
  let commandMiB = 0;
  let nodeMiB = 0;
  let commandMs = 0;
  const sampling = setInterval(() => {
    commandMs = processorMs(child.pid ?? null) || commandMs;
    commandMiB = Math.max(commandMiB, peakMiB(child.pid));
    nodeMiB = Math.max(nodeMiB, ...region.running.map(memoryMiB));
  }, 100);
  await command.ended;
  const out = command.output;
  clearInterval(sampling);
  const ms = sharedNowMs() - fromMs;
  const busyMs = commandMs + nodesMs() - nodesFromMs;
  await quiet?.stop();
  const delays = (quiet?.done ?? []).flatMap(([, dueMs, , ackMs]) =>
    dueMs >= fromMs && dueMs < fromMs + ms ? [ackMs - dueMs] : [],
  );
  const [verb = ''] = words;
  const how = words.find((word) => ['merge', 'rewind', 'new'].includes(word));
  return { name: how === undefined ? verb : `${verb} ${how}`, ms, busyMs, commandMiB, nodeMiB, delays, out };
}

/** Of the whole life of a process so far; 0 once it has ended. */
function peakMiB(pid: number | undefined): number {
  try {
    return Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1_024;
  } catch {
    return 0;
  }
}
