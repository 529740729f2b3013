/* The calls that report the outcome and the replication of earlier writes. */
import { parseReceipt, parseTicket } from '@skerry/protocol';
import { answerOf, expect } from '../answers.ts';
import { checkKinds, checkText } from '../arguments.ts';
import { SkerryError } from '../errors.ts';
import type { CallOptions, Form, ReceiptStatus, ReplicatedResponse, Response, ValueOf } from '../types.ts';
import { refuseText, responseOf, toChange } from '../values.ts';
import type { CallRunner } from './call-runner.ts';
import { Receipt } from './receipt.ts';

/** Implements `Client.receipt`. The handle queries the region that issued the receipt. */
export function trackReceipt(calls: CallRunner, text: string): Receipt {
  checkText(text, 'receipt');
  return new Receipt(text, async (wait, options): Promise<ReceiptStatus> => {
    const result = await calls.ask(
      { kind: 'receipt', receipt: text, wait },
      options,
      parseReceipt(text)?.region ?? null,
    );
    const { state, reason = null, version, replicatedTo, timeout } = answerOf(result, 'receipt');
    const status = { state, reason, version, region: result.region };
    return { ...status, ...(replicatedTo && { replicatedTo }), ...(timeout && { timeout }) };
  });
}

/** Options for `db.resolve()`. */
export interface ResolveOptions<F extends Form = Form> extends Pick<CallOptions, 'blocking' | 'timeoutMs' | 'signal'> {
  /** The form of the value that a refused swap found. With `'text'` (the default), reading it throws `VALUE_NOT_TEXT` unless it is UTF-8. */
  readonly as?: F | undefined;
}

/** The outcome of an undecided write. A transaction is `applied` whichever branch it took, so check `succeeded`. */
export interface ResolvedResponse<V = string> extends Response<V> {
  /** For an applied transaction, true if `then` ran. */
  readonly succeeded?: boolean;
  /** For a transaction that ran `else` because this region's shares were too small, those bounded counters. */
  readonly short?: readonly string[];
}

/** Implements `Client.resolve`. It queries the region that issued the ticket, or any region for a global write. */
export async function resolveTicket<F extends Form>(
  calls: CallRunner,
  ticket: string,
  options: ResolveOptions<F>,
): Promise<ResolvedResponse<ValueOf<F>>> {
  checkText(ticket, 'ticket');
  const parsed = parseTicket(ticket);
  const result = await calls.ask({ kind: 'resolve', ticket }, options, parsed?.region ?? null);
  if (result.settlement.kind === 'expired') throw new SkerryError({ code: 'TIMEOUT', ticket });
  const { answer } = result.settlement;
  const outcome = 'outcome' in answer ? answer.outcome : undefined;
  if (answer.kind === 'key') {
    const { value } = toChange({ value: answer.value }, options.as ?? ('text' as F));
    const response = responseOf({ ...answer, region: result.region }, value ?? null);
    // A value that is not text must not hide the outcome.
    return value === undefined ? refuseText(response, 'value', "pass { as: 'bytes' }") : response;
  }
  const timeout = 'timeout' in answer && answer.timeout;
  return {
    valid: outcome === 'applied',
    timeout,
    value: null,
    version: null,
    stamp: null,
    region: result.region,
    ...(outcome === undefined ? {} : { outcome }),
    ...(answer.kind === 'txn' && outcome === 'applied' && { succeeded: answer.succeeded }),
    ...(answer.kind === 'txn' && answer.short !== undefined && { short: answer.short }),
  };
}

/** Implements `Client.replicated`. */
export async function awaitReplication(calls: CallRunner, options: CallOptions): Promise<ReplicatedResponse> {
  checkKinds(options);
  const waiting = { ...options, regions: options.regions ?? 'majority', catchUpMs: Number.POSITIVE_INFINITY };
  const { settlement, region } = await calls.ask({ kind: 'replicated' }, waiting);
  if (settlement.kind === 'expired') return { valid: false, timeout: true, replicatedTo: [], region };
  const { replicatedTo, timeout } = expect(settlement.answer, 'replicated');
  return { valid: !timeout, timeout, replicatedTo, region };
}
