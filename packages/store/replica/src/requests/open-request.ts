import type { PartitionId, RegionId } from '@skerry/base';
import type { Answer, ClientRequest, RegionCount } from '@skerry/api';
import type { Responder } from '../node/responder.ts';
import type { RequestHandle } from '../node/core-api.ts';
import type { WriteWaiter, WriteOutcome } from '../writes/waiting-writes.ts';
import type { Reports } from '../regions/voters/rounds.ts';
import type { SubRequest } from '../messages/peer-message.ts';

export interface RequestTable {
  readonly nowMs: () => number;
  readonly finish: (open: OpenRequest, answer: Answer) => void;
  readonly writeAnswer: (open: OpenRequest, outcome: WriteOutcome) => Answer;
}

/** The part of a request that concerns other regions. */
export interface RegionCall {
  /** The operation as the client sent it. */
  readonly operation: ClientRequest['operation'];
  readonly regions: RegionCount;
  /** The response to the first step of a removal, once that is applied. */
  readonly firstStep?: Answer;
  /** The second steps that are not applied yet. A transaction has one for each of its removals. */
  readonly secondSteps?: readonly SecondStep[];
  /** See `ClientRequest.isCurrentCaller`. */
  readonly isCurrentCaller?: boolean;
  /** The regions that confirmed the call's read, and their reports. */
  readonly read?: { readonly regions: readonly RegionId[]; readonly reports: Reports };
  /** Only for a removal that names no regions: when it stops waiting for them, and continues without an error. */
  readonly waitsUntilMs?: number;
  /** True once a second step had something to write. */
  readonly hasWritten?: boolean;
}

/** What the request of a second step has in place of the call's own fields. */
export type SecondStep = Pick<SubRequest, 'operation' | 'id' | 'tombstoneAt' | 'missedAt'>;

/** The node's one record of a request, from its arrival to its response. */
export class OpenRequest implements WriteWaiter {
  readonly handle: RequestHandle;
  /** The request as it arrived. Each stage passes a copy with the remaining time to the next. */
  readonly request: SubRequest;
  /** The partitions that a sub-request is for; null: the request comes from a client. */
  readonly partitions: readonly PartitionId[] | null;
  readonly sinceMs: number;
  /** False once the request has a response or was cancelled. */
  open = true;
  stage: 'regions' | 'wait' | 'serve' | 'forward' = 'serve';
  /** Null unless the client set `regions`. That option is then kept here and removed from `request`. */
  regionCall: RegionCall | null = null;
  /** True while the request counts among those that wait for other regions. */
  isParked = false;
  /** The request only fences the earlier attempts of a condition that this region may no longer decide. */
  needsScope = false;
  /** The wait stage timed out. */
  behind = false;
  readonly #table: RequestTable;

  constructor(table: RequestTable, handle: RequestHandle, request: SubRequest, partitions: OpenRequest['partitions']) {
    this.#table = table;
    this.handle = handle;
    this.request = request;
    this.partitions = partitions;
    this.sinceMs = table.nowMs();
  }

  /** Only the first response counts. */
  answer(answer: Answer): void {
    if (this.open) this.#table.finish(this, answer);
  }

  /** Responds with the outcome of a write. The write path clears `open` before it calls this. */
  tell(outcome: WriteOutcome): void {
    this.#table.finish(this, this.#table.writeAnswer(this, outcome));
  }

  responder(): Responder {
    return { isOpen: () => this.open, answer: (answer) => this.answer(answer) };
  }
}
