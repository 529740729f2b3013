import { Release } from '../release.ts';
import type { Row } from '../trial.ts';
import { evictAll } from './evictions.ts';
import { replaceVolume } from './lost-volume.ts';

/** The short variant. It shares one release between two rows, because starting pods takes most of the time. */
export const smoke: Row = {
  name: 'smoke',
  async run(trial) {
    const north = new Release(trial, 'smoke');
    await north.install();
    await north.untilRolledOut();
    const load = await north.startLoad();
    await evictAll(trial, north, load);
    await replaceVolume(trial, north, load);
  },
};
