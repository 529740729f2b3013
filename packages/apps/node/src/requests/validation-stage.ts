import type { Answer, ClientRequest, RequestHandle } from '@skerry/replica';
import { authorizeViolations } from '../access/guard.ts';
import { HeldWrites } from '../access/held-writes.ts';
import { changesSchemas } from '../delivery/checks/record-access/schema-changes.ts';
import { callerKey } from '../callers/table.ts';
import type { SchemaStage } from '../delivery/checks/schemas/schema-stage.ts';
import { firstPartitionOf, overloadError, type AdmissionOptions } from './admission-stage.ts';
import { askFor, type OpenRequest, type RequestTable } from './open-request.ts';

/** The longest delay of the timer that rejects a held write. */
const heldCheckMs = 10_000;

/** Holds a write until its values, and those of its connection's earlier writes of the same keys, are validated. */
export class ValidationStage {
  readonly #schemas: SchemaStage;
  readonly #table: RequestTable;
  readonly #options: AdmissionOptions;

  constructor(schemas: SchemaStage, table: RequestTable, options: AdmissionOptions) {
    this.#schemas = schemas;
    this.#table = table;
    this.#options = options;
  }

  /** True if the request needs validation, or must stay behind a write that does. */
  appliesTo({ source }: OpenRequest, request: ClientRequest): boolean {
    return this.#schemas.appliesTo(request.operation) || source.awaitingValidation?.blocks(request) === true;
  }

  /**
   * Frees the request's admission slot, and validates it. `request` is `open.request` with the remaining timeout.
   * `onChecked` receives null if the request may continue, and otherwise its response. It is not called for a request
   * that is canceled or times out first.
   */
  validate(open: OpenRequest, request: ClientRequest, onChecked: (answer: Answer | null) => void): void {
    const { handle, source, flow } = open;
    const awaitingValidation = (source.awaitingValidation ??= new HeldWrites({ needsQuorum: false }));
    awaitingValidation.hold(handle, request);
    open.isAudited = changesSchemas(request.operation);
    flow?.queue.park(open, flow, null);
    if (open.rejectAfterMs !== null && request.timeoutMs !== null)
      this.#rejectIfHeld(awaitingValidation, handle, request.timeoutMs);
    const ask = (query: ClientRequest): Promise<Answer> => {
      // The query needs a quorum, and the write that follows it changes nothing, so later writes need not wait.
      awaitingValidation.removeFromOrder(handle);
      return askFor(open, query, this.#table);
    };
    const { caller } = source;
    const { audit } = this.#options.access;
    const context = {
      caller: source.isConnection ? source : callerKey(caller),
      mayViolate: (keys: readonly string[]) => caller === null || authorizeViolations(keys, { request, caller, audit }),
      partition: firstPartitionOf(request, this.#options.partitionCount),
      isWanted: () => awaitingValidation.has(handle),
      ask,
    };
    void this.#schemas
      .check(request, context)
      .then((answer) => awaitingValidation.release(handle, () => onChecked(answer)));
  }

  /** The timer outlives the request, so it must not keep the request's values, or last for a timeout of days. */
  #rejectIfHeld(awaitingValidation: HeldWrites, handle: RequestHandle, afterMs: number): void {
    this.#options.schedule(Math.min(afterMs, heldCheckMs), () => {
      if (!awaitingValidation.has(handle)) return;
      if (afterMs > heldCheckMs) this.#rejectIfHeld(awaitingValidation, handle, afterMs - heldCheckMs);
      else if (awaitingValidation.drop(handle)) this.#table.deliver([{ handle, answer: overloadError }]);
    });
  }
}
