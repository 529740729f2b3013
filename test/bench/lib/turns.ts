import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import type { SystemUnderTest } from '../clusters/cluster.ts';
import type { Finding } from '../figures.ts';
import { spreadOf } from './statistics.ts';

/** The result of one system in one round, on a cluster of its own. */
export type Turn<Result> = { readonly system: string; readonly round: number } & (
  | { readonly result: Result }
  | { readonly error: string }
);

export interface TurnOptions {
  readonly rounds: number;
  readonly folder: string;
  readonly say: (line: string) => void;
}

/** Measures one system at a time, in an order that reverses each round. A turn that fails is recorded and not repeated. */
export async function takeTurns<Result>(
  systems: readonly SystemUnderTest[],
  { rounds, folder, say }: TurnOptions,
  measure: (system: SystemUnderTest, turn: { readonly round: number; readonly folder: string }) => Promise<Result>,
): Promise<Turn<Result>[]> {
  const turns: Turn<Result>[] = [];
  for (let round = 1; round <= rounds; round++) {
    for (const system of round % 2 === 1 ? systems : systems.toReversed()) {
      const home = createTestDirectory('turn', folder);
      try {
        turns.push({ system: system.id, round, result: await measure(system, { round, folder: home }) });
      } catch (error) {
        const { message } = error as Error;
        say(`FAILED: round ${round}: ${system.id}: ${message}`);
        turns.push({ system: system.id, round, error: message.split('\n')[0] ?? '' });
      } finally {
        removeTestDirectory(home);
      }
    }
  }
  return turns;
}

/** A system's finite values of one figure, by round. */
export function valuesByRound<Result>(
  turns: readonly Turn<Result>[],
  system: string,
  figure: (result: Result) => number | null,
): Map<number, number> {
  const values = new Map<number, number>();
  for (const turn of turns) {
    const value = turn.system === system && 'result' in turn ? figure(turn.result) : null;
    if (value !== null && Number.isFinite(value)) values.set(turn.round, value);
  }
  return values;
}

/** The median of the ratios of all rounds that have both values. */
export function ratioByRound(ours: ReadonlyMap<number, number>, theirs: ReadonlyMap<number, number>): Finding {
  return findingOf([...ours].map(([round, value]) => value / (theirs.get(round) ?? Number.NaN)));
}

/** The median of the finite ratios. */
export function findingOf(byRound: readonly number[]): Finding {
  const ratios = byRound.filter(Number.isFinite);
  if (ratios.length === 0) return { value: null, note: 'no round measured both sides' };
  return { value: spreadOf(ratios).median, note: `rounds: ${ratios.map((ratio) => ratio.toFixed(2)).join(', ')}` };
}

/** The median with three significant digits, or a dash if there is no value. */
export function medianText(values: ReadonlyMap<number, number>): string {
  if (values.size === 0) return '–';
  return Number(spreadOf([...values.values()]).median.toPrecision(3)).toLocaleString('en', {
    maximumSignificantDigits: 3,
  });
}

const systemNames: Readonly<Record<string, string>> = {
  skerry: 'Skerry, native',
  'skerry-etcd': 'Skerry, etcd port',
  baseline: 'baseline, native',
  'baseline-etcd': 'baseline, etcd port',
  'baseline-clients': 'Skerry, baseline clients',
  'skerry-secure': 'Skerry, access control and TLS',
  'redis-always': 'Redis with fsync',
  'nats-always': 'NATS KV',
};

/** The heading of a system's column. */
export function systemName(id: string): string {
  return systemNames[id] ?? id;
}

export function systemsOf(turns: readonly Turn<unknown>[]): string[] {
  return [...new Set(turns.map(({ system }) => system))];
}
