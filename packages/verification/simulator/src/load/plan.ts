import type { CpuCosts } from '@skerry/testing/internal';

/** A period of slowness. `load/disturbances.ts` describes each kind. */
export type Disturbance =
  | { readonly kind: 'pauseAll'; readonly forMs: number; readonly cpuShare: number }
  | { readonly kind: 'pauseLeader'; readonly forMs: number }
  | { readonly kind: 'killLeader'; readonly forMs: number }
  | { readonly kind: 'quota'; readonly forMs: number; readonly cpuShare: number }
  | {
      readonly kind: 'slowDisks';
      readonly forMs: number;
      readonly syncMs: number;
      readonly disks: 'all' | 'leader' | 'followers' | 'majority';
      readonly restartsLeader: boolean;
    }
  | { readonly kind: 'massExpiry'; readonly forMs: number; readonly leaseCount: number }
  | { readonly kind: 'cutClients'; readonly forMs: number }
  | { readonly kind: 'largeValue'; readonly forMs: number };

/** The part of a plan for the `--load` mode. */
export interface LoadPlan {
  readonly costs: CpuCosts;
  /** The number of clients that keep a lease, a key and a watch. */
  readonly memberCount: number;
  /** If false, other options disturb the cluster too. The `disturbances`, whose effects have time limits, then come last. */
  readonly isAlone: boolean;
  /** A disturbance that overlaps with the other workloads and their faults. */
  readonly slowdown: Disturbance | null;
  /** The disturbances happen in this order. The fleet must recover from each before the next begins. */
  readonly disturbances: readonly Disturbance[];
}
