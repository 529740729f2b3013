import { previousRelease } from '../../../support/harness/builds.ts';
import { chartOf, imageTagOf } from '../chart.ts';
import { Release } from '../release.ts';
import type { Row } from '../trial.ts';

/** Installs this chart with the previous release's values.yaml and image, and upgrades to the default image before it is available. */
export const oldValues: Row = {
  name: 'old-values',
  from: previousRelease,
  async run(trial) {
    const north = new Release(trial, 'old-values');
    const chart = `north infra/helm/skerry -f ${chartOf(trial.earlierCheckout)}/values.yaml --set insecure=true`;
    await north.helm(
      `install ${chart} --create-namespace --set image.repository=$IMAGE,image.tag=${imageTagOf(trial.earlierCheckout)}`,
    );
    await north.untilRolledOut();
    const load = await north.startLoad();

    let notes = '';
    await north.replace(2, async () => (notes = await north.helm(`upgrade ${chart}`)));
    trial.expect.holds(`the notes do not warn about the image: ${notes}`, notes.includes('WARNING: no registry'));
    trial.expect.holds('the notes advise deleting the running pods', !notes.includes('delete pod'));
    trial.cluster.kubelet.loadImages(north.namespace);
    await north.untilRolledOut();
    await trial.measure(load, 'in the upgrade to the default image');
    await north.expectVoters(3);
  },
};
