import type { LinkKind } from '../../support/harness/cluster.ts';
import type { Results } from '../lib/results.ts';
import { sum } from '../lib/statistics.ts';
import { textTable } from '../lib/table.ts';

// These functions are pure, so `npm run generate` can apply them to saved data.

/** The highest values among the nodes of one region. Memory is the peak of the anonymous resident memory. */
export interface Usage {
  readonly cpuPercent: number;
  readonly memoryMiB: number;
}

/** A region after it was filled. `memoryMiB` is the peak during the fill. */
export interface StoredRow {
  readonly kind: 'keys' | 'sessions';
  readonly count: number;
  readonly memoryMiB: number;
  /** The whole data directory. */
  readonly diskMiB: number;
  readonly historyMiB: number;
  /** The Raft log and the region logs. */
  readonly logMiB: number;
}

/** A steady load on `count` stored keys. For `received`, another region takes the writes. */
export interface LoadRow extends Usage, Omit<StoredRow, 'kind'> {
  readonly kind: 'writes' | 'sessions' | 'received';
  /** Calls a second. */
  readonly offered: number;
  readonly reached: number;
  readonly p99Ms: number;
}

export interface IdleRow extends Usage {
  readonly regions: number;
  readonly link: LinkKind;
  /** Between one region and the others, or its NATS server. */
  readonly bytesPerSecond: number;
}

export interface SizingData {
  readonly method: Readonly<
    Record<'nodes' | 'valueBytes' | 'seconds' | 'warmUpSeconds' | 'restSeconds' | 'idleSeconds', number>
  >;
  readonly stored: readonly StoredRow[];
  readonly loads: readonly LoadRow[];
  readonly idle: readonly IdleRow[];
}

/** A row shows the rate that it reached if that is below this share of the offered rate. */
const reachedShareMin = 0.97;
const secondsPerDay = 86_400;

const integer = (value: number): string => Math.round(value).toLocaleString('en');
const twoDigits = (value: number): string => Number(value.toPrecision(2)).toLocaleString('en');
const mebibytes = (value: number): string => `${integer(value)} MiB`;
const usageCells = ({ cpuPercent, memoryMiB }: Usage): string[] => [`${twoDigits(cpuPercent)}%`, mebibytes(memoryMiB)];

function rateOf({ offered, reached }: LoadRow): string {
  return reached >= reachedShareMin * offered ? integer(offered) : `**${integer(reached)} of ${integer(offered)}**`;
}

function storedSection({ stored }: SizingData): string[] {
  const rows = stored.map(({ kind, count, memoryMiB, diskMiB, historyMiB, logMiB }) => [
    `${integer(count)} ${kind}`,
    ...[memoryMiB, diskMiB, historyMiB, logMiB].map(mebibytes),
  ]);
  return [
    '### Stored data',
    'The data was loaded as fast as possible. Plain keys are short and arrive in order, whereas sessions have random keys and a deadline. Disk is the whole data directory, which includes the history and the logs.',
    textTable(['Data', 'Memory while loading', 'Disk', 'History', 'Logs'], rows),
  ];
}

/** The growth of the history during the loads that followed the first fill of a kind, in bytes per call. */
function historyBytesOf({ stored, loads, method }: SizingData, kind: 'writes' | 'sessions'): number {
  const before = stored.find((row) => row.kind === (kind === 'writes' ? 'keys' : kind));
  const rows = loads.filter((row) => row.kind === kind && row.count === before?.count);
  const calls = sum(rows.map(({ offered }) => offered)) * (method.warmUpSeconds + method.seconds);
  return (2 ** 20 * ((rows.at(-1)?.historyMiB ?? Number.NaN) - (before?.historyMiB ?? Number.NaN))) / calls;
}

function loadSection(data: SizingData): string[] {
  const { loads, method } = data;
  const [perWrite, perSession] = [historyBytesOf(data, 'writes'), historyBytesOf(data, 'sessions')];
  const hourly = (bytes: number): string => twoDigits((bytes * 100 * 3_600) / 2 ** 20);
  const rows = loads
    .filter(({ kind }) => kind !== 'received')
    .map((row) => [`${rateOf(row)} ${row.kind}`, integer(row.count), ...usageCells(row), `${twoDigits(row.p99Ms)} ms`]);
  return [
    '### Writes and sessions',
    `Each consistent write replaces a random key. Each session is a new key that expires after ${method.warmUpSeconds} s. Its removal from the disk an hour later is not included.\n` +
      'The nodes do not rest after loading the data, so they still hold memory from that.',
    textTable(['Each second', 'Stored keys', 'CPU', 'Memory', 'Latency, p99'], rows),
    `A write added ${twoDigits(perWrite)} bytes to the history, and a session ${twoDigits(perSession)}. At 100 a second, that extrapolates to ${hourly(perWrite)} and ${hourly(perSession)} MiB an hour.`,
  ];
}

function regionSection({ loads, idle, method }: SizingData): string[] {
  const received = loads
    .filter(({ kind }) => kind === 'received')
    .map((row) => [rateOf(row), integer(row.count), ...usageCells(row)]);
  const resting = idle.map((row) => [
    row.regions === 1 ? '1' : `${row.regions}, ${row.link === 'nats' ? 'over NATS' : 'direct links'}`,
    ...usageCells(row),
    `${twoDigits((row.bytesPerSecond * secondsPerDay) / 1e6)} MB`,
  ]);
  return [
    '### Further regions',
    'Every region stores all data, and applies the writes of all others. A node of a receiving region needs:',
    textTable(['Received writes a second', 'Stored keys', 'CPU', 'Memory'], received),
    `The next table shows empty, idle clusters. Traffic is what one region sends and receives, with TCP/IP headers and without TLS, extrapolated from ${method.idleSeconds} s. Over NATS, it is the traffic to one shared server.`,
    textTable(['Regions', 'CPU', 'Memory', 'Traffic a day'], resting),
  ];
}

/** The tables with their legend, for the terminal and for the performance page. */
export function sizingSummary(data: SizingData): string {
  const { nodes, valueBytes, seconds } = data.method;
  const legend =
    `Each region has ${nodes} nodes with default settings and no memory limit, and values are ${valueBytes} random characters. Each figure is that of the node that needs most.\n` +
    `CPU is the share of one core, over ${seconds} s of load. Memory is the peak, without the page cache, which holds the mapped database.`;
  return [legend, ...storedSection(data), ...loadSection(data), ...regionSection(data)].join('\n\n');
}

export function sizingReport({ method, stored, loads, idle }: SizingData): Results {
  const data = { method, stored, loads, idle };
  return { name: 'sizing', title: 'Sizing', page: sizingSummary(data), plots: {}, isTimed: true, data };
}
