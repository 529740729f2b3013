import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SystemUnderTest } from '../clusters/cluster.ts';
import { isBusy, type Circumstances } from './machine.ts';

/** What a run leaves: data, a page for people, and plots by name. */
export interface Results {
  /** Of the files, without what kind they are: `figures`, `ramp`. */
  readonly name: string;
  readonly title: string;
  /** Markdown. */
  readonly page: string;
  readonly plots: Readonly<Record<string, string>>;
  readonly data: object;
  /** False: all of it happened in virtual time and is the same on any machine, however busy. */
  readonly isTimed: boolean;
  /** Some figures come from earlier runs, and name their own release. */
  readonly hasEarlierFigures?: boolean;
  /** A later result of the same name will replace this one, so it is saved but not printed. */
  readonly isPartial?: boolean;
  /** Failures and regressions. They do not prevent saving, but the run exits with 1. */
  readonly problems?: readonly string[];
  /** Saved in place of these results, if they were merged with those of earlier runs. */
  readonly merged?: {
    readonly results: Results;
    readonly circumstances: Circumstances;
    readonly systems: readonly SystemDescription[];
  };
}

/** The facts about a measured system that are saved with the results. */
export type SystemDescription = Pick<SystemUnderTest, 'id' | 'label' | 'version' | 'durability' | 'settings'> & {
  /** The language of the client library. */
  readonly client?: 'Go' | 'Node';
};

export function descriptionOf({
  id,
  label,
  version,
  durability,
  settings,
  goGenerator,
}: SystemUnderTest): SystemDescription {
  return { id, label, version, durability, settings, client: goGenerator === undefined ? 'Node' : 'Go' };
}

/** The version of the measured checkout. */
export function releaseOf(systems: readonly SystemDescription[]): string | undefined {
  return systems.find(({ id }) => id.startsWith('skerry'))?.version;
}

/** The provenance of a run, as one item of a list. */
export function runLineOf(run: Circumstances): string {
  const { command, commit, changed, startedAt, cores, processor, node, loadBefore } = run;
  const code = `commit ${commit}${changed ? ', **with uncommitted changes**' : ''}`;
  const load = `load average ${loadBefore}${isBusy(run) ? ' (**busy, so the figures are hints**)' : ''}`;
  return `- \`${command}\`: measured on ${startedAt.slice(0, 10)} with ${code}; ${cores} cores of \`${processor}\`, Node ${node}; ${load}`;
}

/** The provenance line under the title of a plot. */
export function subtitleOf(run: Circumstances): string {
  const hint = isBusy(run) ? ', a hint: the machine was busy' : '';
  return `${run.cores} cores, commit ${run.commit}, ${run.startedAt.slice(0, 10)}${hint}`;
}

/** The page with all that a figure needs to be judged by. */
export function pageOf(
  { title, page, plots, isTimed, hasEarlierFigures = false }: Results,
  circumstances: Circumstances,
  systems: readonly SystemDescription[],
): string {
  const { processor, cores, memoryGiB, system, node, commit, changed, command, startedAt, loadBefore } = circumstances;
  const release = releaseOf(systems);
  const exception = hasEarlierFigures ? ', unless a figure names another release' : '';
  const lines = [
    `# ${title}`,
    ...(release === undefined ? [] : [`Measured with Skerry ${release}${exception}.`]),
    ...(isTimed && isBusy(circumstances)
      ? [`**A hint, not a result: the machine was busy when the run started (load average ${loadBefore}).**`]
      : []),
    page,
    ...Object.keys(plots).map((name) => `![${name}](${name}.svg)`),
    [
      `- command: \`${command}\``,
      `- machine: ${cores} cores of \`${processor}\`, ${memoryGiB} GiB, ${system}, Node ${node}; load average before the run ${loadBefore}`,
      `- commit: ${commit}${changed ? ', with uncommitted changes' : ''}; started ${startedAt}`,
      ...systems.map(({ label, version, durability, settings }) => `- ${label} ${version}: ${durability}; ${settings}`),
    ].join('\n'),
  ];
  return `${lines.join('\n\n')}\n`;
}

/** The contents of the JSON file that {@link saveResults} wrote, or null if there is none. */
export function savedResults<Data>(folder: string | null, name: string): (Circumstances & Data) | null {
  const file = folder === null ? null : join(folder, `${name}.json`);
  return file !== null && existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Circumstances & Data) : null;
}

/** Returns the files that were written. */
export function saveResults(
  folder: string,
  results: Results,
  circumstances: Circumstances,
  systems: readonly SystemDescription[],
): string[] {
  mkdirSync(folder, { recursive: true });
  const files: Record<string, string> = {
    [`${results.name}.json`]: `${JSON.stringify({ ...circumstances, systems, ...results.data }, rounded)}\n`,
    [`${results.name}.md`]: pageOf(results, circumstances, systems),
  };
  for (const [name, svg] of Object.entries(results.plots)) files[`${name}.svg`] = svg;
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return Object.keys(files).map((name) => join(folder, name));
}

/** For `JSON.stringify`: six digits are more than any measurement is worth. */
export function rounded(_key: string, value: unknown): unknown {
  return typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(6)) : value;
}
