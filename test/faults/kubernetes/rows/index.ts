import type { Row } from '../trial.ts';
import { autoscaling } from './autoscaling.ts';
import { downgrade } from './downgrade.ts';
import { evictions } from './evictions.ts';
import { image } from './image.ts';
import { lostVolume } from './lost-volume.ts';
import { names } from './names.ts';
import { oldValues } from './old-values.ts';
import { resize, singleNode } from './resize.ts';
import { smoke } from './smoke.ts';
import { tlsLater } from './tls-later.ts';
import { twoRegions } from './two-regions.ts';
import { upgrade } from './upgrade.ts';

/** The longest rows come first, so that all lanes finish at about the same time. */
export const rows: readonly Row[] = [
  upgrade,
  downgrade,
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

export const shortRows: readonly Row[] = [smoke];

export function needsPreviousRelease(row: string): boolean {
  return [names, downgrade, oldValues].some(({ name }) => name === row);
}
