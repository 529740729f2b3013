/** The types that can have a deadline. */
export const expiringTypes = ['register', 'multiRegister', 'counter', 'set', 'map', 'flag', 'document'] as const;
export type ExpiringType = (typeof expiringTypes)[number];

/** How long after its deadline a value may still be shown (I34). */
export const lateMsMax = 1_000;

/** A visible value. Each write adds one item, a number that is unique for its key. A flag shows no items. */
export interface ExpiringValue {
  /** In ascending order. */
  readonly items: readonly number[];
  /** Infinite if the value has no deadline. */
  readonly deadlineMs: number;
}

/** The bounds of a wall-clock time that is not known exactly. */
export interface TimeRange {
  readonly earliestMs: number;
  readonly latestMs: number;
}

/** An infinite `deadline` is an explicit "never", and null gives none. */
export type DeadlineAction =
  | { readonly kind: 'read' }
  | { readonly kind: 'write'; readonly item: number; readonly deadline: TimeRange | null }
  | {
      readonly kind: 'swap';
      readonly oldItem: number | null;
      readonly item: number;
      readonly deadline: TimeRange | null;
    }
  | { readonly kind: 'expire'; readonly deadline: TimeRange }
  | { readonly kind: 'delete' };

export interface DeadlineCall {
  readonly region: number;
  readonly action: DeadlineAction;
  readonly consistent: boolean;
  /** In true time. A quorum-less write ends at its promotion, and a call with an unknown outcome never ends. */
  readonly fromMs: number;
  readonly toMs: number;
  /** The times that the region's clocks may have shown during the call. */
  readonly clock: TimeRange;
  /** `lost` is a quorum-less write that was accepted, and then superseded or rejected. */
  readonly outcome: 'applied' | 'refused' | 'lost' | 'unknown';
  /** The value in the response, or null for a missing key. It is absent if the response does not show it. */
  readonly shown?: ExpiringValue | null;
  /** The deadline in the response to a write, which need not show the value. */
  readonly reportedMs?: number;
  /** The process whose replica served the call, if that is known. */
  readonly node?: string;
  /** Set on an applied write with `regions: 'majority'`. It is `confirmed` if a majority had it before the response. */
  readonly majority?: 'asked' | 'confirmed';
  /** Set on a read that was made after the regions had converged. */
  readonly isFinal?: boolean;
}

export interface RegionClock {
  /** True if the region's clocks were never so far apart, or set back so far, that it may lower its committed time. */
  readonly isSteady: boolean;
  /** The true time at which some clock of the region may first have shown `wallMs`. It may be infinite. */
  reachedAtMs(wallMs: number): number;
}

/** Everything that callers observed of one key, and the circumstances. */
export interface DeadlineHistory {
  readonly key: string;
  readonly type: ExpiringType;
  readonly calls: readonly DeadlineCall[];
  /** One for each region. */
  readonly clocks: readonly RegionClock[];
  /** The periods, in true time, in which a region neither sent nor received anything. */
  readonly isolations: readonly { readonly region: number; readonly fromMs: number; readonly toMs: number }[];
  /** The regions that were evicted at some time, so that a deletion for good may not have waited for them. */
  readonly evicted: readonly number[];
  readonly retentionMs: number;
}

export function describeValue(value: ExpiringValue | null): string {
  return value === null ? 'nothing' : `[${value.items.join()}] until ${value.deadlineMs}`;
}

export function describeCall(call: DeadlineCall): string {
  const { region, action, consistent, fromMs, toMs, clock, outcome, shown, node, isFinal } = call;
  const range = ({ earliestMs, latestMs }: TimeRange): string =>
    [...new Set([earliestMs, latestMs].map(Math.round))].join('..');
  return [
    `${range({ earliestMs: fromMs, latestMs: toMs })} r${region + 1}`,
    node,
    isFinal === true && 'final',
    !consistent && 'local',
    call.majority !== undefined && `majority ${call.majority}`,
    action.kind,
    'oldItem' in action && `${action.oldItem} to`,
    'item' in action && `${action.item}`,
    'deadline' in action && action.deadline !== null && `until ${range(action.deadline)}`,
    outcome !== 'applied' && outcome,
    shown !== undefined && `-> ${describeValue(shown)}`,
    shown === undefined && call.reportedMs !== undefined && `-> until ${call.reportedMs}`,
    `(clock ${range(clock)})`,
  ]
    .filter(Boolean)
    .join(' ');
}
