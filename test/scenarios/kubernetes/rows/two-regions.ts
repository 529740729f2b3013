import { decoded, pathOf, type Secret } from '../cluster/api.ts';
import { scrape } from '../cluster/prometheus.ts';
import type { Load } from '../load.ts';
import { Release } from '../release.ts';
import type { Row, Trial } from '../trial.ts';

/** Follows the manual from an empty cluster to two linked regions with TLS, tokens and monitoring. */
export const twoRegions: Row = {
  name: 'two-regions',
  async run(trial) {
    const { api, network } = trial.cluster;
    const [north, south] = [new Release(trial, 'north'), new Release(trial, 'south', 'south')];
    const output = await trial.follow('Deploy two regions');
    trial.expect.equal('the last line of the output', output.trim().split('\n').at(-1), 'hello');
    const accessToken = decoded(
      await api.get<Secret>(pathOf('secrets', { namespace: 'north', name: 'bootstrap' })),
      'token',
    );
    for (const release of [north, south])
      release.credentials = { tls: { ca: trial.read('certs/ca.pem') }, accessToken };
    const [member] = await north.members();
    trial.expect.holds(
      `north advertises ${member?.clientUrl}`,
      member?.clientUrl.includes('.north.svc.cluster.local:') === true,
    );
    const [load] = await Promise.all([north.startLoad(), south.startLoad()]);

    await trial.follow('Monitor');
    for (const release of [north, south]) {
      const scrapes = await scrape(api, network, release);
      const results = scrapes.map(({ job, status, metrics }) => [job, status, metrics.includes('skerry_load{')]);
      trial.expect.equal(
        `the scrape of ${release.name}`,
        results,
        Array.from({ length: 3 }, () => ['skerry', 200, true]),
      );
    }
    const rules = await north.kubectl('get prometheusrule skerry -o jsonpath={.spec.groups[0].rules[*].alert}');
    trial.expect.holds(`the alert rules are ${rules}`, rules.includes('SkerryVoterMissing'));
    await trial.measure(load, 'while monitoring is set up');
    await untilReplicated(trial, load, south);
  },
};

export async function untilReplicated(trial: Trial, load: Load, to: Release): Promise<void> {
  await load.stop();
  await trial.until(`all writes to reach ${to.name}`, async () => (await load.problems(to.clientOptions)).length === 0);
}
