import type { Release as Version } from '../../../support/harness/builds.ts';
import { imageTagOf } from '../chart.ts';
import { Release } from '../release.ts';
import type { Row } from '../trial.ts';

/** Upgrades a release of an earlier chart that relies on every default, and rolls it back. */
export function downgrade(from: Version): Row {
  const name = `downgrade-${from.replace('.', '-')}`;
  return {
    name,
    from,
    async run(trial) {
      const north = new Release(trial, name);
      await north.installEarlier();
      await north.untilRolledOut();
      const load = await north.startLoad();

      await trial.expectRefusal(north.upgrade(''), 'set insecure=true');
      await north.upgrade('--set insecure=true');
      await north.untilRolledOut();
      await trial.measure(load, `in the upgrade from ${from}`);

      await north.helm('rollback north 1');
      await north.untilRolledOut();
      await trial.measure(load, `in the rollback to ${from}`);
      const images = north.pods().map(({ spec }) => spec.containers[0].image);
      trial.expect.equal('the list of images', images, Array(3).fill(`skerry:${imageTagOf(trial.earlierCheckout)}`));
    },
  };
}
