import { pathOf } from '../cluster/api.ts';
import type { Claim } from '../cluster/kubelet.ts';
import { isReady } from '../cluster/pod-spec.ts';
import { scrape } from '../cluster/prometheus.ts';
import type { Load } from '../load.ts';
import { Release } from '../release.ts';
import type { Row, Trial } from '../trial.ts';

export const lostVolume: Row = {
  name: 'lost-volume',
  async run(trial) {
    const north = new Release(trial, 'lost-volume');
    await north.install('--set serviceMonitor.enabled=true');
    await north.untilRolledOut();
    const load = await north.startLoad();

    await replaceVolume(trial, north, load);

    // The survivor must have every acknowledged write, or the procedure may lose some, as the manual warns.
    await north.kubectl('exec north-0 -- skerry member transfer north-0');
    await Promise.all([north.crash(1), north.crash(2)]);
    await north.kubectl('delete pvc data-north-1 data-north-2');
    await Promise.all([north.replace(1), north.replace(2)]);
    for (const ordinal of [1, 2]) north.schedule(ordinal);
    const isAlerting = async (): Promise<boolean> => {
      const scrapes = await scrape(trial.cluster.api, trial.cluster.network, north).catch(() => []);
      const count = (sample: RegExp): number => scrapes.filter(({ metrics }) => sample.test(metrics)).length;
      return count(/^skerry_voters_missing\{.*\} 2$/m) === 1 && count(/^skerry_serving\{.*\} 0$/m) === 2;
    };
    await trial.until('the metrics of SkerryVoterMissing and SkerryNodeNotServing', isAlerting);
    await trial.until('north-2 to find that its data is lost', () =>
      trial.logOf(north, 2).includes('has lost its data'),
    );
    trial.expect.equal('the number of ready pods with two volumes lost', north.pods().filter(isReady).length, 1);

    await north.follow('Start a pod with a recovery flag');
    await trial.measureOutage(load, 'with two volumes lost');
    await north.untilRolledOut();
    await north.expectVoters(3);

    await north.replace(0);
    await north.untilRolledOut();
    await trial.measure(load, 'after the recovery');
    trial.expect.equal(
      'the number of starts with the flag',
      trial.logOf(north, 0).match(/sole-survivor from future|already recovered/g)?.length,
      1,
    );
  },
};

async function replaceVolume(trial: Trial, north: Release, load: Load): Promise<void> {
  const claim = (): Promise<Claim | null> =>
    trial.cluster.api.get(pathOf('persistentvolumeclaims', { namespace: north.namespace, name: 'data-north-1' }));
  const lost = (await claim())?.metadata.uid;
  await north.replace(1, () => north.follow('Replace a lost volume'));
  await trial.until('the old claim to be gone', async () => (await claim())?.metadata.uid !== lost);
  // The manual's remedy for a pod that was created before the old claim was gone.
  if ((await claim()) === null) await north.replace(1);
  await north.untilRolledOut();
  await trial.measure(load, 'while a pod is rebuilt');
  trial.expect.holds('north-1 kept its data', trial.logOf(north, 1).includes('has lost its data'));
  await north.expectVoters(3);
}
