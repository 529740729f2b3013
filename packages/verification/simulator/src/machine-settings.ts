import type { RegionId } from '@skerry/base';
import { previousRelease } from '@skerry/replica';
import { homeOf, type Machine, type MachineSettings } from '@skerry/testing/internal';
import { traitsOf, type Plan } from './plan.ts';

/** The settings with which a machine starts its node. `regions` are the other regions that they name. */
export function machineSettingsOf(plan: Plan, machine: Machine, regions: readonly RegionId[]): MachineSettings {
  return {
    cluster: 'sim',
    regions,
    partitionCount: plan.partitionCount,
    ...((plan.topologies ?? plan.global)?.nonVoters.includes(homeOf(machine.number)) === true && { voting: false }),
    history: plan.history?.enableAtMs === null,
    // A rebuilt region learns the version from the regions in its settings, if there are any.
    ...(plan.finalizeShare !== undefined && (machine.incarnation === 1 || regions.length === 0)
      ? { initialRelease: previousRelease }
      : {}),
    ...(plan.replication === undefined ? {} : { replication: plan.replication }),
    ...traitsOf(plan, machine),
    linkHasLog: plan.others.length > 0 && plan.link.hasLog,
    timing: plan.timing,
    limits: plan.limits,
  };
}
