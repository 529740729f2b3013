import { Release } from '../release.ts';
import type { Row } from '../trial.ts';

/** Upgrades a release of the 0.2 chart that relies on every default, and rolls it back. */
export const downgrade: Row = {
  name: 'downgrade',
  async run(trial) {
    const north = new Release(trial, 'downgrade');
    await north.installPrevious();
    await north.untilRolledOut();
    const load = await north.startLoad();

    await north.helm('upgrade north infra/helm/skerry');
    await north.untilRolledOut();
    await trial.measure(load, 'in the upgrade from 0.2');

    await north.helm('rollback north 1');
    await north.untilRolledOut();
    await trial.measure(load, 'in the rollback to 0.2');
    const images = north.pods().map(({ spec }) => spec.containers[0].image);
    trial.expect.equal('the list of images', images, Array(3).fill('skerry:0.1.0'));
  },
};
