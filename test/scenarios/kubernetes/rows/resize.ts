import { Release } from '../release.ts';
import type { Row } from '../trial.ts';

export const resize: Row = {
  name: 'resize',
  async run(trial) {
    const north = new Release(trial, 'resize');
    const accessToken = 'a-token-that-may-do-everything';
    north.credentials = { accessToken };
    await north.install('--set replication=3,partitions=4,access.bootstrapTokenSecret=bootstrap');
    await north.kubectl(`create secret generic bootstrap --from-literal=token=${accessToken}`);
    await north.untilRolledOut();
    const load = await north.startLoad();

    await north.follow('Change the number of nodes');
    await north.untilRolledOut(5);
    await trial.measure(load, 'from 3 to 5 nodes');
    await north.expectVoters(5);

    await trial.expectRefusal(north.upgrade('--set nodes=1'), 'cannot lower from 5 to 1');
    await north.upgrade('--set nodes=3');
    await north.untilRolledOut(3);
    await trial.measure(load, 'from 5 to 3 nodes');
    await north.expectVoters(3);
  },
};

/** The two new pods are a majority of the new `nodes`, and must not start a region of their own. */
export const singleNode: Row = {
  name: 'single-node',
  async run(trial) {
    const north = new Release(trial, 'single-node');
    await north.install('--set nodes=1');
    await north.untilRolledOut(1);
    const load = await north.startLoad();

    await north.upgrade('--set nodes=3');
    await north.untilRolledOut();
    await trial.measure(load, 'from 1 to 3 nodes');
    await north.expectVoters(3);
  },
};
