import { randomInt } from '@skerry/base';
import type { Option } from '../framework/option.ts';

/** The runner finalizes every plan that has a `finalizeShare`, because some plans draw one without this option. */
export const upgrade: Option = {
  name: 'upgrade',
  help: 'the cluster starts at the version of the previous release, and an operator finalizes it at a random time',
  kind: 'disturbance',
  chance: 0.1,
  draw: (plan, { random }) => ({ ...plan, finalizeShare: randomInt(random, 0, 90) / 100 }),
};
