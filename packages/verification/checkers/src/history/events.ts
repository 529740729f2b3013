import type { KeyValueInput, KeyValueOutput } from '../models/key-value.ts';
import type { Version } from '../version.ts';

/** The events that clients observed during a run. The checkers treat their recorded order as real-time order. */
export interface History {
  /** The value of every key before its first write. */
  readonly initial: string | null;
  readonly events: readonly HistoryEvent[];
}

/**
 * The invocation or completion of a call, in Jepsen's terms.
 *
 * - `invoke`: the call was sent.
 * - `accepted`: a node acknowledged a quorum-less write. The call stays open, because in the consistent view it ends
 *   with its promotion (I3), which is recorded as its `ok`.
 * - `ok`: the call took effect, or read its result, between its invocation and this event.
 * - `fail`: the call had no effect and never will. This means `notApplied` or, for a quorum-less write, `superseded` or
 *   `rejected`; the consistent view never shows such a write.
 * - `info`: the outcome remains unknown (`undecided`, or a crash). Calls that the history leaves open count as `info`.
 */
export type HistoryEvent =
  | InvokeEvent
  | (EventBase & { readonly kind: 'accepted'; readonly version?: Version | undefined })
  | (EventBase & { readonly kind: 'ok'; readonly output: KeyValueOutput })
  | (EventBase & { readonly kind: 'fail' })
  | (EventBase & { readonly kind: 'info' });

export interface InvokeEvent extends EventBase {
  readonly kind: 'invoke';
  readonly input: KeyValueInput;
  /** False for a quorum-less read or write. Default true. */
  readonly consistent?: boolean | undefined;
  /** Where the call was sent, if that is known. */
  readonly node?: string | undefined;
  readonly region?: string | undefined;
}

interface EventBase {
  /** A client session. Its calls may overlap. */
  readonly process: string;
  /** The call's ID, unique in the history. An invocation and its completion have the same ID. */
  readonly call: number;
  /** For display only. The checkers use the order of the events. */
  readonly timeMs: number;
}

/** Reports a line of a history that cannot be parsed. It indicates bad input, not a bug. */
export class HistoryError extends Error {
  override readonly name = 'HistoryError';
  /** Line numbers start at 1. */
  readonly lineNumber: number;

  constructor(lineNumber: number, problem: string) {
    super(`line ${lineNumber}: ${problem}`);
    this.lineNumber = lineNumber;
  }
}
