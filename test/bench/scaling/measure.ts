import { plotSvg } from '../lib/plot.ts';
import { textTable } from '../lib/table.ts';
import { measureThroughput, type Throughput, type Way } from './throughput.ts';

/** Twice the nodes give at least so many times the sets, to clients that ask leaders straight, as `@skerry/client` does. */
export const gainMin = 1.8;

const sizes = [3, 6, 12];
const ways: readonly Way[] = ['straight', 'one node'];
/**
 * Calls in flight per node. The CPUs are already busy, so more calls would add only a little, equally for all sizes.
 */
const inFlight = 1_024;
const region = { partitions: 48, replication: 3 };

export function measureScaling(say: (line: string) => void): Throughput[] {
  return ways.flatMap((way) =>
    sizes.map((nodes) => {
      say(`${nodes} nodes, calls go to ${way === 'straight' ? 'the leader' : 'a fixed node'}…`);
      return measureThroughput({ ...region, nodes }, { inFlight, way });
    }),
  );
}

export function scalingTable(found: readonly Throughput[]): string {
  const percent = (share: number): string => `${Math.min(100, 100 * share).toFixed(0)} %`;
  const table = textTable(
    ['calls go to', 'nodes', 'sets per second', 'relative to half as many nodes', 'CPU use', 'partitions led per node'],
    found.map((one) => {
      const { nodes, way, setsPerSecond, busy, led } = one;
      const gain = gainOf(one, found);
      return [
        way === 'straight' ? 'the leader of the key' : 'a fixed node',
        String(nodes),
        Math.round(setsPerSecond).toLocaleString('en'),
        gain === null ? '' : `${gain.toFixed(2)} ×`,
        `${percent(busy[0])} to ${percent(busy[1])}`,
        `${led[0]} to ${led[1]}`,
      ];
    }),
  );
  const isEnough = found.every((one) => one.way !== 'straight' || (gainOf(one, found) ?? gainMin) >= gainMin);
  return [
    `The production code runs in the simulator, with ${region.partitions} partitions and ${region.replication} replicas each. Every simulated machine has one core`,
    'and is slower than a real one, so only the ratios are meaningful. Higher is better.',
    '',
    'A busy `@skerry/client` sends each call to the leader of its key. HTTP clients behind a load balancer use a fixed node, which forwards calls.',
    '',
    table,
    '',
    `Target: doubling the nodes gives at least ${gainMin} × the throughput when calls go to the leader. Result: ${isEnough ? 'PASS' : 'MISSED'}.`,
  ].join('\n');
}

export function scalingPlot(found: readonly Throughput[]): string {
  const of = (way: Way): Throughput[] => found.filter((one) => one.way === way);
  const [first] = of('straight');
  const points = (way: Way) => of(way).map(({ nodes, setsPerSecond }) => [nodes, setsPerSecond] as const);
  return plotSvg({
    title: 'Write throughput by number of nodes',
    subtitle: `production code on simulated machines; ${region.partitions} partitions, ${region.replication} replicas each`,
    x: { label: 'nodes' },
    y: { label: 'consistent sets per second' },
    lines: [
      { name: 'to the leader', points: points('straight') },
      { name: 'to a fixed node', points: points('one node') },
      {
        name: 'linear scaling',
        dashed: true,
        points: sizes.map((nodes) => [nodes, ((first?.setsPerSecond ?? 0) * nodes) / (first?.nodes ?? 1)]),
      },
    ],
  });
}

/** null: half as many nodes were not measured. */
function gainOf({ nodes, way, setsPerSecond }: Throughput, found: readonly Throughput[]): number | null {
  const half = found.find((one) => one.way === way && one.nodes === nodes / 2);
  return half === undefined ? null : setsPerSecond / half.setsPerSecond;
}
