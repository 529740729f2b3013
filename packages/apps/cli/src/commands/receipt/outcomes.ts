/* Requests the outcome of an earlier write, within the command's deadline. */
import type { Client, ResolvedResponse } from '@skerry/client';
import { isTypedError } from '../../shared/base/typed-error.ts';
import type { CallOptions } from '../../shared/cluster/call-options.ts';
import type { KeyResult, ReceiptResult } from '../../shared/cluster/results.ts';

const timeoutMsDefault = 1_000;

export async function resolveTicket(
  db: Client,
  ticket: string,
  options: CallOptions,
): Promise<KeyResult & Pick<ResolvedResponse, 'succeeded'>> {
  const result = await withinDeadline(db, options, (signal) => db.resolve(ticket, { signal, as: 'bytes' }));
  return (
    result ?? { valid: false, timeout: true, value: null, version: null, outcome: 'undecided', ticket, region: null }
  );
}

export async function readReceipt(
  db: Client,
  name: string,
  options: CallOptions & { waitUntilKnown: boolean },
): Promise<ReceiptResult> {
  const receipt = db.receipt(name);
  if (options.regions !== undefined) {
    const { reason, timeout = false, ...status } = await receipt.wait(options);
    return { ...status, timeout, ...(reason === null ? {} : { reason }) };
  }
  let isUnknown = false;
  const ask = async (signal: AbortSignal): Promise<ReceiptResult> => {
    // A node also waits for a write that it has no record of. A timeout must not report that write as accepted.
    if (options.waitUntilKnown && options.timeoutMs !== Infinity)
      isUnknown = (await receipt.state({ signal, blocking: true })).state === 'unknown';
    const { state, reason, version, region } = await (options.waitUntilKnown
      ? receipt.wait({ signal, blocking: true })
      : receipt.state({ signal, blocking: true }));
    return { state, version, timeout: false, region, ...(reason === null ? {} : { reason }) };
  };
  const result = await withinDeadline(db, options, ask);
  return result ?? { state: isUnknown ? 'unknown' : 'accepted', version: null, timeout: true, region: null };
}

/** Adds a deadline to a client call that has none. Returns null when the deadline passes. */
async function withinDeadline<Result>(
  { runtime }: Client,
  options: CallOptions,
  call: (signal: AbortSignal) => Promise<Result>,
): Promise<Result | null> {
  if (options.timeoutMs === Infinity) return call(options.signal);
  const deadline = new AbortController();
  const cancel = runtime.setTimer(options.timeoutMs ?? timeoutMsDefault, () => deadline.abort());
  try {
    return await call(AbortSignal.any([options.signal, deadline.signal]));
  } catch (error) {
    if (isTypedError(error) && deadline.signal.aborted) return null;
    throw error;
  } finally {
    cancel();
  }
}
