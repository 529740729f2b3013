import { pause } from '../../../support/harness/until.ts';
import { Release } from '../release.ts';
import type { Row } from '../trial.ts';

export const upgrade: Row = {
  name: 'upgrade',
  async run(trial) {
    const north = new Release(trial, 'upgrade');
    await north.install();
    await north.untilRolledOut();
    const load = await north.startLoad();

    await north.upgrade('--set env.EDITION=second');
    await north.untilRolledOut();
    await trial.measure(load, 'in helm upgrade');

    // The second deletion reaches a container whose node has no signal handler yet.
    await north.replace(2);
    await trial.until(
      'north-2 to start',
      () => north.pods().every((pod) => trial.cluster.kubelet.pidsOf(pod).length > 0) && north.pods().length === 3,
    );
    await north.replace(2);
    await north.untilRolledOut();
    await trial.measure(load, 'when a starting pod is deleted');

    // The controller updates the highest ordinal first, whatever the state of the lower ones.
    await north.crash(0);
    await trial.measure(load, 'when a pod is killed');
    const second = north.pod(1)?.metadata.uid;
    await north.upgrade('--set env.EDITION=third');
    await trial.until('north-2 to be deleted', () => north.pod(2)?.metadata.deletionTimestamp !== undefined);
    // Long enough for a rollout that does not wait to replace both pods.
    await pause(10_000);
    trial.expect.equal('the uid of north-1 while north-0 is Pending', north.pod(1)?.metadata.uid, second);
    north.schedule(0);
    await north.untilRolledOut();
    await trial.measure(load, 'in helm upgrade with a pod Pending');
  },
};
