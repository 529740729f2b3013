import type { SystemUnderTest } from '../clusters/cluster.ts';
import { figureSections, judged, type Figure, type FigureKind } from '../figures.ts';
import type { Flags } from '../flags.ts';
import { MeasuredSystem } from '../lib/measured-system.ts';
import type { Results } from '../lib/results.ts';
import { spreadOf } from '../lib/statistics.ts';
import { textTable } from '../lib/table.ts';
import {
  medianText,
  ratioByRound,
  systemName,
  systemsOf,
  takeTurns,
  valuesByRound,
  type Turn,
  type TurnOptions,
} from '../lib/turns.ts';

/** Reads a prefix through etcd's Go client, checks the result, and reports the milliseconds that the read took. */
export interface RangeOrder {
  readonly order: 'range';
  readonly range: {
    readonly prefix: string;
    /** The number of keys under the prefix. */
    readonly keys: number;
    /** 0 reads the whole range. */
    readonly limit: number;
    readonly allPages: boolean;
  };
}

const valueBytes = 256;
const repetitions = 5;
/** Paging reads this many times the keys of the other ranges. */
const pagedFactor = 3;
const readMsMax = 180_000;

type Read = 'oneFirst' | 'oneRepeated' | 'oneAfterWrite' | 'allFirst' | 'allRepeated' | 'paging';

/** Milliseconds, as the client sees them. */
type PagingResult = Readonly<Record<Read, number>>;

type PagingLoad = { readonly keys: number } & Pick<Flags, 'pageSize' | 'nodes'>;

export interface PagingData {
  readonly load: PagingLoad;
  readonly rounds: number;
  readonly turns: readonly Turn<PagingResult>[];
}

export async function measurePaging(
  systems: readonly SystemUnderTest[],
  options: TurnOptions & PagingLoad & Pick<Flags, 'profile'>,
): Promise<PagingData> {
  const { keys, pageSize, nodes, rounds, profile, say } = options;
  const load = { keys, pageSize, nodes };
  const turns = await takeTurns(systems, options, async (system, { round, folder }) => {
    const measured = await MeasuredSystem.start(system, { nodes, folder, profileFolder: profile, quietMsMax: 3_000 });
    const result = await measured.stopAfter(() => measureTurn(measured, load));
    const times = Object.entries(result).map(([read, ms]) => `${read} ${ms.toFixed(1)} ms`);
    say(`round ${round}: ${system.id.padEnd(13)} ${times.join(', ')}`);
    return result;
  });
  return { load, rounds, turns };
}

/** Each kind of read has its own prefix, so that its first call finds nothing that another read has cached. */
async function measureTurn(measured: MeasuredSystem, { keys, pageSize }: PagingLoad): Promise<PagingResult> {
  const warm = { prefix: 'warm.', keys: 100, limit: 10, allPages: true };
  const one = { prefix: 'one.', keys, limit: 1, allPages: false };
  const all = { prefix: 'all.', keys, limit: 0, allPages: false };
  const paged = { prefix: 'paged.', keys: pagedFactor * keys, limit: pageSize, allPages: true };
  for (const range of [warm, one, all, paged]) await measured.fill(range.keys, valueBytes, range.prefix);
  await measured.quiet();
  const time = (range: RangeOrder['range']): Promise<number> => measured.ask({ order: 'range', range }, readMsMax);
  const medianOf = async (read: () => Promise<number>): Promise<number> => {
    const times: number[] = [];
    while (times.length < repetitions) times.push(await read());
    return spreadOf(times).median;
  };
  await time(warm);
  return {
    oneFirst: await time(one),
    oneRepeated: await medianOf(() => time(one)),
    oneAfterWrite: await medianOf(() => measured.fill(1, valueBytes, one.prefix).then(() => time(one))),
    allFirst: await time(all),
    allRepeated: await medianOf(() => time(all)),
    paging: await time(paged),
  };
}

function pagingTable({ load, rounds, turns }: PagingData): string {
  const [keys, pagedKeys] = [load.keys, pagedFactor * load.keys].map((count) => count.toLocaleString('en'));
  const labels: Readonly<Record<Read, string>> = {
    oneFirst: `1 key of ${keys}, first call`,
    oneRepeated: 'the same call again',
    oneAfterWrite: 'the same call after a write to the range',
    allFirst: `all ${keys} keys, first call`,
    allRepeated: 'the same call again',
    paging: `${pagedKeys} keys in pages of ${load.pageSize.toLocaleString('en')}`,
  };
  const systems = systemsOf(turns);
  const rows = (Object.keys(labels) as Read[]).map((read) => [
    labels[read],
    ...systems.map((system) => medianText(valuesByRound(turns, system, (result) => result[read]))),
  ]);
  return [
    `Milliseconds per \`Range\` through etcd's Go client, with ${valueBytes}-byte values (nodes: ${load.nodes}; median of rounds: ${rounds}). Lower is better.`,
    textTable(['read', ...systems.map(systemName)], rows),
  ].join('\n\n');
}

export function pagingFigures({ turns }: PagingData): Figure<string>[] {
  const own = (read: Read): Map<number, number> => valuesByRound(turns, 'skerry-etcd', (result) => result[read]);
  const kindOf = (calls: string): FigureKind => ({
    label: `time to read one key of a range through the etcd port, relative to all of its keys (${calls})`,
    reach: 0.2,
    aim: 0.2,
    unit: 'ratio',
    lowerIsBetter: true,
  });
  return [
    judged('one-key-first', kindOf('first calls'), ratioByRound(own('oneFirst'), own('allFirst'))),
    judged('one-key-repeated', kindOf('repeated calls'), ratioByRound(own('oneRepeated'), own('allRepeated'))),
  ];
}

export function pagingReport({ load, rounds, turns }: PagingData): Results {
  const data = { load, rounds, turns };
  const figures = pagingFigures(data);
  const problems = turns.flatMap((turn) =>
    'error' in turn ? [`${systemName(turn.system)}, round ${turn.round}: \`${turn.error}\``] : [],
  );
  const failures = problems.length === 0 ? [] : ['## Failures', problems.map((line) => `- ${line}`).join('\n')];
  const page = [pagingTable(data), figureSections(figures), ...failures].join('\n\n');
  const title = 'Ranges and paging';
  return { name: 'paging', title, page, plots: {}, isTimed: true, data: { ...data, figures }, problems };
}
