export interface SalesPlan {
  /** How long new sales begin, once the cluster accepts their steps. */
  readonly activeMs: number;
  /** The maximum number of sales during that time, including those that fail. */
  readonly orderCount: number;
  readonly sellersPerRegion: number;
  /** The amount of each delivery. The first is made immediately, and the others at random times. */
  readonly deliveries: readonly number[];
  /** How often a region requests a large part of the stock, so that shares move during the sales of other regions. */
  readonly gatherCount: number;
}

declare module '../plan.ts' {
  interface Plan {
    readonly sales?: SalesPlan;
  }
}
