import type { Range } from '@skerry/testing/internal';

export const userFaultKinds = ['stall', 'busy', 'lineCut'] as const;
export type UserFaultKind = (typeof userFaultKinds)[number];

export const userTaskKinds = [
  'increment',
  'create',
  'lock',
  'election',
  'lastLog',
  'session',
  'large',
  'stock',
  'order',
  'burst',
] as const;
export type UserTaskKind = (typeof userTaskKinds)[number];

/** The part of a plan for real clients, which run `packages/store/client` with its defaults and the recipes. */
export interface UsersPlan {
  readonly tasks: readonly UserTaskKind[];
  /** The maximum pause between a user's bursts of calls. */
  readonly restMsMax: number;
  readonly faults: ReadonlySet<UserFaultKind>;
  readonly faultEveryMs: number;
  /** The one-way delay to the home region, and (in `farMs`) to other regions. */
  readonly nearMs: Range;
  readonly farMs: Range;
  /** The bandwidth of each client's network link; 125 is 1 Mbit/s. */
  readonly bytesPerMs: number;
}
