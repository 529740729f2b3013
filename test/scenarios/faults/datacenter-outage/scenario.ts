import type { LinkKind } from '../../../support/harness/cluster.ts';
import { hasNatsServer } from '../../../support/harness/nats-broker.ts';
import { withDatacenters, type Datacenters } from '../../lib/datacenters.ts';
import { joined, report, type Report, type Scenario, type ScenarioContext } from '../../lib/scenario.ts';
import { measureLatency, roundTripMs } from './latency.ts';
import { loseDatacenter } from './outage.ts';
import { countUnconfirmed } from './unconfirmed.ts';

/** The parts run in this order on one cluster, and the last one destroys a region. */
const parts: Readonly<Record<string, (datacenters: Datacenters, short: boolean) => Promise<Report>>> = {
  latency: measureLatency,
  unconfirmed: countUnconfirmed,
  outage: loseDatacenter,
};

/** Fault F15, for I19 and I20. docs/failover.md describes the guarantees. */
export const datacenterOutage: Scenario = {
  name: 'datacenter-outage',
  summary: `one of three regions, ${roundTripMs} ms apart, is cut off and destroyed: no majority write is lost, and the global leader moves`,
  trials: 1,
  run: async (context) => {
    const { link, only = '', trials } = context;
    if (!Object.keys(parts).some((name) => name.includes(only)))
      return report([], [`--only takes one of ${Object.keys(parts).join(', ')}`]);
    const links: readonly LinkKind[] = link === undefined ? ['direct', 'nats'] : [link];
    const possible = links.filter((one) => one === 'direct' || hasNatsServer);
    const reports: Report[] = [];
    for (const one of possible) {
      for (let trial = 1; trial <= trials; trial++)
        reports.push(labelled(trials === 1 ? one : `${one}, trial ${trial}`, await runOver(one, context)));
    }
    const skipped = possible.length < links.length && { skipped: 'the run over NATS needs nats-server' };
    return { ...joined(reports), ...skipped };
  },
};

function runOver(link: LinkKind, { short = false, only = '', say }: ScenarioContext): Promise<Report> {
  const sizes = short ? [1, 1, 1] : [3, 3, 3];
  return withDatacenters({ sizes, link, roundTripMs, settings: { partitions: 2 } }, async (datacenters) => {
    const reports: Report[] = [];
    for (const [name, run] of Object.entries(parts)) {
      if (!name.includes(only)) continue;
      say(`${link}: ${name}`);
      reports.push(await run(datacenters, short));
      await datacenters.closeClients();
    }
    for (const region of datacenters.cluster.regions) region.requireNoCrash();
    return joined(reports);
  });
}

function labelled(label: string, { figures, violations }: Report): Report {
  return report(
    figures.map((figure) => ({ ...figure, name: `${label}: ${figure.name}` })),
    violations.map((violation) => `${label}: ${violation}`),
  );
}
