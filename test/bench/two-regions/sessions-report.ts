import type { Results } from '../lib/results.ts';
import { textTable } from '../lib/table.ts';

export interface SessionsResult {
  readonly system: string;
  readonly cpuUs: number;
  readonly sustainedPerSecond: number;
  /** No higher rate failed while the load generator had time to spare, so the system may sustain more. */
  readonly isLowerBound: boolean;
  readonly delayP50Ms: number;
  readonly delayP99Ms: number;
  readonly catchUpSeconds: number;
}

export interface SessionsData {
  readonly rounds: number;
  readonly seconds: number;
  readonly perSecond: number;
  /** The number of writes that the second region catches up on. */
  readonly writes: number;
  readonly results: readonly SessionsResult[];
}

export const sessionsTitle = 'Sessions in two regions';

const names: Readonly<Record<string, string>> = {
  skerry: 'Skerry',
  'redis-always': 'Redis with a replica',
  'nats-always': 'NATS KV with a mirror',
};

const number = (value: number): string => Number(value.toPrecision(2)).toLocaleString('en');

/** The workload and the table, for the results and for the performance page. */
export function sessionsSummary({ perSecond, writes, results }: SessionsData): string {
  const rate = `at ${perSecond.toLocaleString('en')} a second`;
  const row = (label: string, cell: (result: SessionsResult) => string): string[] => [label, ...results.map(cell)];
  return [
    'Each region has one server, which syncs every write. The first receives sessions of 256 bytes under random keys.\n' +
      "**Redis's replica and NATS's mirror accept writes in only one place,** whereas Skerry accepts them in both regions, and keeps tombstones and a history.",
    textTable(
      ['figure', ...results.map(({ system }) => names[system] ?? system)],
      [
        row(`CPU time of both servers for a session's life, ${rate}`, ({ cpuUs }) => `${number(cpuUs)} µs`),
        row(
          'highest sustained rate, sessions a second',
          ({ sustainedPerSecond, isLowerBound }) => `${isLowerBound ? 'at least ' : ''}${number(sustainedPerSecond)}`,
        ),
        row(
          `replication delay ${rate}: median, p99`,
          ({ delayP50Ms, delayP99Ms }) => `${number(delayP50Ms)} ms, ${number(delayP99Ms)} ms`,
        ),
        row(
          `catching up on ${writes.toLocaleString('en')} writes`,
          ({ catchUpSeconds }) => `${number(catchUpSeconds)} s`,
        ),
      ],
    ),
  ].join('\n\n');
}

export function sessionsReport(data: SessionsData): Results {
  const { rounds, seconds, perSecond, writes, results } = data;
  const method = [
    `The systems take turns in ${rounds} rounds of ${seconds} s. All use their Node.js clients, and the network adds no delay.`,
    '',
    "- For the first two rows, a session expires after a second. Skerry's retention of tombstones and history is also a second, so that their removal counts.",
    `- A rate is sustained if, after ${2 * seconds} s, writes and replication are less than a second behind, and deletion less than two. One search finds it to within 15%. "At least" means that the client may have been the limit.`,
    '- The delay lasts from the response until the second server returns the session, which is polled every millisecond.',
    '- To catch up, the second server resumes after a pause during the writes. This runs once.',
    '- NATS reaches higher rates with [a replicated bucket](figures.md) than with this single server.',
  ].join('\n');
  const page = `${sessionsSummary(data)}\n\n${method}`;
  return {
    name: 'sessions',
    title: sessionsTitle,
    page,
    plots: {},
    isTimed: true,
    data: { rounds, seconds, perSecond, writes, results },
  };
}
