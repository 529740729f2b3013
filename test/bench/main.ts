import { mkdirSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createTestDirectory, removeTestDirectory } from '../support/directories.mjs';
import { warmCodeCache } from '../support/harness/code-cache.ts';
import { readFlags, usage, type Flags } from './flags.ts';
import { installPeers } from './lib/install-peers.ts';
import { circumstances, isBusy, whyNotPublishable, type Circumstances } from './lib/machine.ts';
import { repositoryRoot } from './lib/programs.ts';
import { descriptionOf, pageOf, rounded, saveResults, subtitleOf } from './lib/results.ts';
import { workloadNames, workloads } from './lib/workloads.ts';
import { isMeasuredIn, runMode } from './run-mode.ts';
import { chosenSystems, installedSystems, type Installed } from './systems.ts';

// The exit handlers kill the servers and remove their data, also after a signal or when a part was abandoned.
for (const signal of ['SIGINT', 'SIGTERM'] as const)
  process.on(signal, () => process.exit(128 + constants.signals[signal]));
const exitCode = await main(process.argv.slice(2));
process.stdout.write('', () => process.exit(exitCode));

async function main(args: readonly string[]): Promise<number> {
  let flags: Flags;
  try {
    flags = readFlags(args);
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n\n${usage}`);
    return 1;
  }
  if (flags.help) {
    print(usage);
    return 0;
  }
  // Taken before the builds below, which raise the load average.
  const now = circumstances(args);
  try {
    const obstacle = isPublished(flags) ? whyNotPublishable(now) : null;
    if (obstacle !== null) throw new Error(`cannot save to docs/benchmarks: ${obstacle}`);
    if (flags.installPeers) installPeers(say);
    const installed = await installedSystems(flags, say);
    if (flags.list) {
      list(installed);
      return 0;
    }
    if (flags.only === null) for (const line of installed.missing) say(line);
    if (flags.profile !== null) mkdirSync(flags.profile, { recursive: true });
    const folder = createTestDirectory('bench', flags.data ?? tmpdir());
    process.on('exit', () => removeTestDirectory(folder));
    await warmCodeCache();
    const problems = await measure(now, flags, { installed, folder });
    for (const problem of problems) say(`FAILED: ${problem}`);
    return problems.length === 0 ? 0 : 1;
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n`);
    return 1;
  }
}

function isPublished({ save }: Flags): boolean {
  return save !== null && resolve(save) === join(repositoryRoot, 'docs', 'benchmarks');
}

/** Resolves to the problems of all results. */
async function measure(
  now: Circumstances,
  flags: Flags,
  { installed, folder }: { readonly installed: Installed; readonly folder: string },
): Promise<string[]> {
  if (isBusy(now)) say(`The machine is busy (load average ${now.loadBefore}), so the results will be unreliable.`);
  const systems = chosenSystems(installed, flags.only).filter(({ id }) => isMeasuredIn(flags, id));
  const described = systems.map(descriptionOf);
  const subtitle = subtitleOf(now);
  const problems: string[] = [];
  for await (const results of runMode(flags, { systems, folder, circumstances: now, subtitle, say })) {
    const saved = results.merged ?? { results, circumstances: now, systems: described };
    const files = flags.save === null ? [] : saveResults(flags.save, saved.results, saved.circumstances, saved.systems);
    if (results.isPartial === true) continue;
    problems.push(...(results.problems ?? []));
    if (flags.json) print(JSON.stringify({ ...now, systems: described, ...results.data }, rounded));
    else print(pageOf({ ...results, plots: {} }, now, described));
    for (const file of files) say(`wrote ${file}`);
  }
  if (isPublished(flags)) say('To update the README from these results, run: npm run generate');
  return problems;
}

function list({ systems, missing }: Installed): void {
  for (const name of workloadNames) print(`${name.padEnd(14)} ${workloads[name].summary}`);
  for (const { id, label, version, durability } of systems) {
    print(`${id.padEnd(14)} ${label} ${version}: ${durability}`);
  }
  for (const line of missing) print(line);
}

/** Progress; results alone go to the standard output. */
function say(line: string): void {
  process.stderr.write(`${line}\n`);
}

function print(text: string): void {
  process.stdout.write(`${text.trimEnd()}\n`);
}
