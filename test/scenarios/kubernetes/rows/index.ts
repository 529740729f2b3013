import { previousRelease } from '../../../support/harness/builds.ts';
import type { Row } from '../trial.ts';
import { autoscaling } from './autoscaling.ts';
import { downgrade } from './downgrade.ts';
import { evictions } from './evictions.ts';
import { image } from './image.ts';
import { lostVolume } from './lost-volume.ts';
import { names } from './names.ts';
import { oldValues } from './old-values.ts';
import { resize, singleNode } from './resize.ts';
import { tlsLater } from './tls-later.ts';
import { twoRegions } from './two-regions.ts';
import { upgrade } from './upgrade.ts';

/** The longest rows come first, so that all lanes finish at about the same time. */
export const rows: readonly Row[] = [
  upgrade,
  downgrade(previousRelease),
  names,
  resize,
  evictions,
  lostVolume,
  autoscaling,
  tlsLater,
  twoRegions,
  oldValues,
  singleNode,
  image,
];
