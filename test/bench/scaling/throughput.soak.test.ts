import { expect, test } from 'vitest';
import { measureThroughput, type Way } from './throughput.ts';

test(
  'six nodes have at least 1.4 times the throughput of three, and direct routing adds more',
  { timeout: 120_000 },
  () => {
    const measure = (nodes: number, way: Way) =>
      measureThroughput({ nodes, partitions: 12, replication: 3 }, { inFlight: 64, way });
    const [three, six] = [measure(3, 'one node'), measure(6, 'one node')];
    expect(six.setsPerSecond).toBeGreaterThan(1.4 * three.setsPerSecond);
    expect(six.busy[0]).toBeGreaterThan(0.5);
    expect(measure(6, 'straight').setsPerSecond).toBeGreaterThan(1.1 * six.setsPerSecond);
  },
);
