import { onTestFinished, vi } from 'vitest';
import { causalMergeFeature } from '../state/features.ts';
import { Proposals } from '../writes/proposals.ts';
import type { World } from './world.ts';

/** Keeps leaders from leaving the merge rule of 0.1, until the returned function is called. */
export function withholdSwitch(): () => void {
  const proposeOwn = Proposals.prototype.proposeOwn;
  const spy = vi.spyOn(Proposals.prototype, 'proposeOwn').mockImplementation(function (this: Proposals, command) {
    if (command.kind !== 'enableCausalMerge') proposeOwn.call(this, command);
  });
  const release = (): void => spy.mockRestore();
  onTestFinished(release);
  return release;
}

/** Marks the region's data as written under the merge rule of 0.1. The mark is stored with the next applied entry. */
export function markAsLegacy(world: World): void {
  for (const name of world.names)
    for (const { state } of world.core(name).replicasForTests)
      state.header.features = new Set([...state.header.features].filter((feature) => feature !== causalMergeFeature));
}
