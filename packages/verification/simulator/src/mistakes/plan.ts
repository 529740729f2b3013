export const mistakeKinds = [
  'snapshot',
  'copy',
  'nodeSnapshot',
  'nodeCopy',
  'empty',
  'nodeEmpty',
  'clock',
  'nodeClock',
] as const;

/** What the region, or one of its nodes, starts with: a snapshot of its disks, copied directories, no data, or a clock that is a year off. */
export type MistakeKind = (typeof mistakeKinds)[number];

export interface Mistake {
  readonly kind: MistakeKind;
  /** How long the region writes between the copying of its disks and the mistake. */
  readonly lostMs: number;
  /** The indexes of the regions that cannot reach it during that time, and during `afterMs`. */
  readonly cutBefore: readonly number[];
  readonly cutAfter: readonly number[];
  readonly afterMs: number;
  /** 1 if a wrong clock is ahead, and -1 if it is behind. */
  readonly direction: 1 | -1;
}

export interface MistakesPlan {
  /** The first region makes these, one after the other. */
  readonly mistakes: readonly Mistake[];
  readonly pauseMsMax: number;
}

declare module '../plan.ts' {
  interface Plan {
    readonly mistakes?: MistakesPlan;
  }
}
