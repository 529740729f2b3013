import { floorVersion, isBelowFloor } from '../upgrades/cluster-version.ts';
import type { Command } from '../command.ts';
import type { StateHeader } from '../header.ts';
import { usesLegacyMerge } from './merge-rule.ts';

/** True if the partition is empty, or has older data, and has not yet applied {@link commandsToFloor}. */
export function awaitsFloor(header: StateHeader): boolean {
  return isBelowFloor(header.clusterVersion) || usesLegacyMerge(header);
}

/** The commands that bring a partition to the floor, each in an entry of its own. Repeating them has no effect. */
export function commandsToFloor(header: StateHeader): Command[] {
  const commands: Command[] = usesLegacyMerge(header) ? [{ kind: 'enableCausalMerge' }] : [];
  return isBelowFloor(header.clusterVersion) ? [...commands, { kind: 'finalize', version: floorVersion }] : commands;
}
