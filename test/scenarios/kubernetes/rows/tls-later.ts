import { scrape } from '../cluster/prometheus.ts';
import { Release } from '../release.ts';
import type { Row } from '../trial.ts';
import { untilReplicated } from './two-regions.ts';

/** Two linked regions start without TLS and get cert-manager's certificates. One of them then moves to external addresses. */
export const tlsLater: Row = {
  name: 'tls-later',
  async run(trial) {
    const [north, south] = [new Release(trial, 'later-north'), new Release(trial, 'later-south', 'south')];
    const linkTo = ({ name, namespace }: Release): string =>
      `--set 'regions.${name}={ws://${name}-0.${name}-nodes.${namespace}.svc.cluster.local:7111}'`;
    await north.install(`${linkTo(south)} --set serviceMonitor.enabled=true`);
    await south.install(`${linkTo(north)} --set nodes=1`);
    await Promise.all([north.untilRolledOut(), south.untilRolledOut(1)]);
    const before = await north.startLoad();
    await trial.measure(before, 'before TLS');
    await untilReplicated(trial, before, south);

    await trial.follow('Use cert-manager');
    const inOwnNamespaces = (script: string): string => script.replaceAll(/\.(north|south)\.svc/g, '.later-$1.svc');
    const forSouth = (script: string): string =>
      script.replaceAll(/north|south/g, (name) => (name === 'north' ? 'south' : 'north'));
    const outageStartMs = performance.now();
    await Promise.all([
      north.follow('Turn on TLS later', inOwnNamespaces),
      south.follow('Turn on TLS later', (script) => inOwnNamespaces(forSouth(script))),
    ]);
    await Promise.all([north.untilRolledOut(), south.untilRolledOut(1)]);
    for (const release of [north, south]) release.credentials = { tls: { ca: trial.read('ca/ca.pem') } };
    const load = await north.startLoad();
    trial.record('intended outage while TLS is turned on', performance.now() - outageStartMs);
    const scrapes = await scrape(trial.cluster.api, trial.cluster.network, north);
    trial.expect.equal(
      "the scrape with cert-manager's CA",
      scrapes.map(({ status }) => status),
      [200, 200, 200],
    );

    await south.follow('Connect other clusters', forSouth);
    await south.untilRolledOut(1);
    const external = 'wss://south-0.south.example.com';
    await trial.until('north to learn the external address', async () =>
      (await north.kubectl('exec north-0 -- skerry region ls -o json')).includes(external),
    );
    await north.kubectl(`exec north-0 -- skerry kv set external yes --endpoint ${external}:7110`);
    await trial.measure(load, 'with TLS, while the other region moves');
    await untilReplicated(trial, load, south);
    await south.helm('uninstall south');
  },
};
