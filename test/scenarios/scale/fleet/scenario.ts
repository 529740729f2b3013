import type { RegionNode } from '../../../support/harness/node.ts';
import { openFilesMax } from '../../lib/open-files.ts';
import { joined, report, type Report, type Scenario } from '../../lib/scenario.ts';
import { runBlockingQueries } from './blocking-queries.ts';
import { joinEtcd } from './etcd-instance.ts';
import { runFleet } from './instances.ts';
import { joinNative } from './native-instance.ts';

/** A native client that is still connecting can have a socket to each node. */
const spareFiles = 8_000;

const variants: Readonly<Record<string, (count: number) => Promise<Report>>> = {
  native: (count) => runFleet({ count, join: joinNative, urlOf: async ({ clientUrl }) => clientUrl }),
  etcd: (count) => runFleet({ count, join: joinEtcd, urlOf: etcdUrlOf }),
  consul: runBlockingQueries,
};

/** One trial is one instance. */
export const fleet: Scenario = {
  name: 'fleet',
  summary: 'instances that start together, watch one prefix and lose a node; Consul queries that wake together',
  trials: 10_000,
  run: async ({ trials, only = '', say }) => {
    const [needed, limit] = [trials + spareFiles, openFilesMax()];
    if (limit < needed)
      return { figures: [], violations: [], skipped: `fleet needs ${needed} open files, the limit is ${limit}` };
    const chosen = Object.entries(variants).filter(([name]) => name.includes(only));
    if (chosen.length === 0) return report([], [`--only ${only} matches none of ${Object.keys(variants).join(', ')}`]);
    const reports: Report[] = [];
    for (const [variant, run] of chosen) {
      say(variant);
      const { figures, violations } = await run(trials);
      reports.push({
        figures: figures.map((figure) => ({ ...figure, name: `${variant}: ${figure.name}` })),
        violations: violations.map((violation) => `${variant}: ${violation}`),
      });
    }
    return joined(reports);
  },
};

async function etcdUrlOf(node: RegionNode): Promise<string> {
  const url = (await node.status(30_000))?.etcdUrl;
  if (url === undefined) throw new Error(`${node.name} reports no etcd port`);
  return url;
}
