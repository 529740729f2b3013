import type { Drawing } from '../framework/option.ts';
import type { RegionChanges } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';

/** The options whose own operators add, restore or remove regions. Two such operators would undo each other's steps. */
const operatingOptions: ReadonlySet<string> = new Set(['topologies', 'returns', 'survivors']);

/** Leaves out the changes that the other options of the run rule out. */
export function allowedChanges(plan: Plan, { allows }: Drawing, wanted: RegionChanges): RegionChanges {
  const isFree = !plan.options.some((name) => operatingOptions.has(name));
  return {
    founders: isFree && allows('lateRegions') ? wanted.founders : plan.others.length + 1,
    outages: isFree && allows('regionEvict') ? wanted.outages : 0,
    losses: isFree && allows('regionLoss') ? wanted.losses : 0,
  };
}
