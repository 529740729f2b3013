import { previousRelease } from '../../../support/harness/builds.ts';
import { Release } from '../release.ts';
import type { Row, Trial } from '../trial.ts';

/** Upgrades a release of the previous chart and image that has the short names, also in its certificates. */
export const names: Row = {
  name: 'names',
  from: previousRelease,
  async run(trial) {
    const north = new Release(trial, 'names');
    await north.installEarlier('--set tls.secret=certs,qualifiedNames=false');
    await issueCertificates(trial, north, ['north-nodes']);
    north.credentials = { tls: { ca: trial.read('certs/ca.pem') } };
    await north.untilRolledOut();
    const load = await north.startLoad();
    const expectNames = async (domain: string): Promise<void> => {
      const urls = (await north.members()).map(({ clientUrl }) => clientUrl).toSorted();
      trial.expect.equal(
        'the list of advertised addresses',
        urls,
        [0, 1, 2].map((i) => `wss://north-${i}.${domain}:7110`),
      );
    };

    await trial.expectRefusal(north.follow('Upgrade'), 'the nodes need access control');
    await north.follow('Upgrade', (script) => script.replace('--reuse-values', '$& --set insecure=true'));
    await north.untilRolledOut();
    await trial.measure(load, 'in the upgrade with TLS');
    await expectNames('north-nodes');
    await trial.expectRefusal(north.upgrade('--set nodes=5'), 'has no north-3.pem');

    const qualified = 'north-nodes.names.svc.cluster.local';
    await trial.expectRefusal(north.upgrade('--set qualifiedNames=true'), `lacks the name north-0.${qualified}`);
    await issueCertificates(trial, north, ['north-nodes', qualified]);
    await north.upgrade('--set qualifiedNames=true');
    await north.untilRolledOut();
    await trial.measure(load, 'in the change to qualified names');
    await expectNames(qualified);
  },
};

async function issueCertificates(trial: Trial, north: Release, domains: readonly string[]): Promise<void> {
  const hosts = (pod: string): string =>
    [...domains.map((domain) => `${pod}.${domain}`), 'north', 'north.names'].join(',');
  await trial.shell(
    `skerry certs create certs ${[0, 1, 2].map((i) => `--node north/north-${i}=${hosts(`north-${i}`)}`).join(' ')}`,
  );
  const files = "--from-file=certs/ca.pem $(printf -- '--from-file=%s ' certs/north-*)";
  await north.kubectl(`create secret generic certs ${files} --dry-run=client -o json | kubectl -n names apply -f -`);
}
