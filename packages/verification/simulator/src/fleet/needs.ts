import type { Plan } from '../plan.ts';

/** Delivery needs room for the watches of its instances and for whole candidates. */
export function fitDelivery(plan: Plan): Plan {
  const { requestsOpenMax: _requests, uncommittedBytesMax: _bytes, ...limits } = plan.limits;
  return { ...plan, limits };
}

/** The regions other than the first, with one node each. */
export function otherRegions(regionCount: number): Plan['others'] {
  return Array.from({ length: regionCount - 1 }, () => ({ nodeCount: 1, spareCount: 0, clientCount: 1 }));
}

export function withoutFaults(plan: Plan): Plan {
  return { ...plan, faults: new Set(), link: { ...plan.link, faults: new Set() } };
}

/** The hazards that lose acknowledged writes, for a workload whose guarantee rests on the given records. */
export function needsRecords(records: string): Readonly<Record<'regionLoss' | 'disksLost', string>> {
  const reason = `a region that loses acknowledged writes can lose ${records}`;
  return { regionLoss: reason, disksLost: reason };
}
