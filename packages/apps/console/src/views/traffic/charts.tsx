import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { historiesOf } from '../../io/histories.ts';
import type { Nodes } from '../../io/nodes.ts';
import {
  callsPerSecond,
  diskWrites,
  elections,
  errorsPerSecond,
  promotions,
  slowCalls,
  unconfirmed,
  type ChartData,
  type NodeHistory,
} from '../../model/traffic.ts';
import { useAsked } from '../../parts/asked.ts';
import { Lines } from './lines.tsx';

const everyMs = 5_000;

interface Plan {
  readonly title: string;
  readonly unit: string;
  readonly none: string;
  readonly data: (nodes: readonly NodeHistory[], nowMs: number) => ChartData;
}

const noData = 'No data is available.';
const noRegions = 'No node reports on another region.';

const plans: readonly Plan[] = [
  { title: 'Requests', unit: 'per second', none: 'No requests were received.', data: callsPerSecond },
  { title: 'Latency', unit: 'p99, ms', none: 'No requests have completed.', data: slowCalls },
  { title: 'Errors', unit: 'per second', none: noData, data: errorsPerSecond },
  { title: 'Leader elections', unit: 'won per 5 seconds', none: noData, data: elections },
  { title: 'Unconfirmed writes', unit: 'count', none: noRegions, data: unconfirmed('writes') },
  { title: 'Oldest unconfirmed write', unit: 'seconds', none: noRegions, data: unconfirmed('seconds') },
  { title: 'Quorum-less writes', unit: 'count', none: 'No quorum-less writes were made.', data: promotions },
  { title: 'Disk writes', unit: 'KiB per second', none: noData, data: diskWrites },
];

interface ChartsProps {
  readonly nodes: Nodes;
  /** Null selects all regions. */
  readonly region: string | null;
  /** Selects one node of the region. */
  readonly node?: string;
}

/** The last 15 minutes, from the samples that the nodes keep. */
export function Charts({ nodes, region, node }: ChartsProps): JSX.Element {
  const histories = historiesOf(nodes);
  const asked = useAsked(() => histories.read(region), [histories, region], { everyMs });
  // The charts are redrawn when samples arrive, and not after every status poll.
  const charts = useMemo(() => {
    const all = asked.state === 'here' ? asked.value : [];
    const shown = all.filter((each) => (region ?? each.region) === each.region && (node ?? each.node) === each.node);
    const nowMs = Date.now();
    return shown.every(({ samples }) => samples.length < 2)
      ? []
      : plans.map(({ data, ...plan }) => ({ ...plan, data: data(shown, nowMs) }));
  }, [asked, region, node]);
  if (asked.state === 'waiting') return <p class="hint">Loading metrics…</p>;
  if (asked.state === 'failed') return <p role="alert">{asked.why}</p>;
  if (charts.length === 0)
    return <p role="status">No metrics are available. A running node reports its first samples within 10 seconds.</p>;
  return (
    <div class="charts">
      {charts.map((chart) => (
        <Lines key={chart.title} {...chart} />
      ))}
    </div>
  );
}
