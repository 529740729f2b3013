import { encryptionOf } from '@skerry/delivery-records';
import { exitCode, type ExitCode } from '@skerry/processes';
import type { Answered, KeyResult, ReceiptResult, ViewResult, DeleteResult } from '../cluster/results.ts';
import { difference } from '../output/difference.ts';
import { expiryText } from '../output/expiry.ts';
import { formatJson, jsonValue, visible } from '../output/format.ts';
import { shownJson, shownText, type Shown } from '../output/shown.ts';
import type { Invocation } from './command.ts';

export const notAppliedText = 'not applied: the write had no effect and is safe to retry';

/** Returns the error message and exit code for a timeout or a refusal, or null if the call succeeded. */
export function describeFailure(result: Answered): { readonly text: string; readonly code: ExitCode } | null {
  if (result.outcome === 'undecided') {
    return {
      text: `timeout, undecided: the write may have been applied, or may be applied later. ${nextStep(result)}`,
      code: exitCode.timeout,
    };
  }
  if (result.outcome === 'notApplied') return { text: `timeout, ${notAppliedText}`, code: exitCode.timeout };
  if (result.timeout && result.replicatedTo !== undefined)
    return { text: `timeout, applied: ${stillReplicating(result.replicatedTo)}`, code: exitCode.timeout };
  if (result.timeout) return { text: 'timeout', code: exitCode.timeout };
  if (result.outcome === 'refused' || !result.valid)
    return { text: 'refused: the key does not have the expected value', code: exitCode.refused };
  return null;
}

function stillReplicating(replicatedTo: readonly string[]): string {
  return `the write is only known to be in ${replicatedTo.join(', ')}, and continues to replicate`;
}

/** Explains how to get the outcome of an undecided write. A quorum-less write has no ticket. */
function nextStep({ ticket, receipt }: Answered): string {
  if (ticket !== undefined) return `To get the outcome, run: skerry resolve ${ticket}`;
  return receipt === undefined ? 'Retry the write' : `To get the outcome, run: skerry receipt wait ${receipt}`;
}

/** Prints the response to a write: one line, or the full response as JSON. `isHidden` leaves out the value that a refusal has found. */
export function printWrite(invocation: Invocation, result: KeyResult, isHidden = false): ExitCode {
  const { value: _, ...rest } = result;
  const json = isHidden ? { ...rest, hidden: true } : jsonResponse(result);
  return printWriteResult(invocation, result, { json, more: '' });
}

/**
 * Like {@link printWrite}, for a swap. A refusal shows where the key's value differs from `expected`, unless the value
 * may be secret.
 */
export async function printSwap(
  invocation: Invocation,
  result: KeyResult,
  {
    key,
    expected,
    showSecrets,
  }: { readonly key: string; readonly expected: Uint8Array | null; readonly showSecrets: boolean },
): Promise<ExitCode> {
  const isRefused = result.outcome === 'refused';
  const isHidden = isRefused && result.value !== null && !showSecrets && (await mayBeSecret(invocation, key));
  const code = printWrite(invocation, result, isHidden);
  if (!isRefused || invocation.output === 'json') return code;
  invocation.terminal.err(`${isHidden ? 'The value is hidden; see skerry kv get.' : difference(result.value, expected)}
`);
  return code;
}

async function mayBeSecret({ db }: Invocation, key: string): Promise<boolean> {
  if (encryptionOf(key) !== null) return true;
  try {
    const [validation] = await db.validate([{ key, value: null }], { blocking: false });
    return validation?.secret === true;
  } catch {
    return true;
  }
}

/** Like {@link printWrite}, for a delete. Reports whether the key existed. */
export function printDelete(invocation: Invocation, result: DeleteResult): ExitCode {
  const { existed } = result;
  const done = existed === undefined ? {} : { done: existed ? 'deleted' : 'there was no such key' };
  return printWriteResult(invocation, result, { json: jsonResponse(result), more: '', ...done });
}

/** Like {@link printWrite}, for a change of the deadline. */
export function printExpire(invocation: Invocation, result: KeyResult): ExitCode {
  const refused = result.outcome === 'refused' && { refused: 'the key does not exist, or has expired' };
  return printWriteResult(invocation, result, { json: jsonResponse(result), more: '', ...refused });
}

/** Like {@link printWrite}, for a type other than a register. Includes the resulting value if the response has one. */
export async function printUpdate(invocation: Invocation, result: ViewResult): Promise<ExitCode> {
  const json = invocation.output === 'json' ? await jsonOfView(result) : {};
  const more = result.view === null || invocation.output === 'json' ? '' : `\t${visible(await shownText(result.view))}`;
  // For a refused write, show the key's current value.
  const refused =
    result.outcome !== 'refused'
      ? undefined
      : result.view === null
        ? 'the key does not exist'
        : await shownText(result.view);
  return printWriteResult(invocation, result, { json, more, ...(refused === undefined ? {} : { refused }) });
}

function printWriteResult(
  { terminal, output }: Invocation,
  result: Answered,
  {
    json,
    more,
    done,
    refused,
  }: { readonly json: object; readonly more: string; readonly done?: string; readonly refused?: string },
): ExitCode {
  const failed = describeFailure(result);
  const { receipt, version } = result;
  const regions = regionsText(result);
  const expiry = expiryText(result, '\t');
  if (output === 'json') terminal.out(formatJson(json));
  else if (failed === null && done !== undefined) terminal.out(`${done}${regions}\n`);
  else if (failed === null) {
    terminal.out(
      receipt === undefined
        ? `applied\tversion ${version ?? '-'}${more}${regions}${expiry}\n`
        : `accepted\treceipt ${receipt}${more}${expiry}\n`,
    );
  } else terminal.err(`${refused === undefined ? failed.text : `refused: ${refused}`}\n`);
  return failed?.code ?? exitCode.valid;
}

function regionsText({ replicatedTo }: Pick<Answered, 'replicatedTo'>): string {
  return replicatedTo === undefined ? '' : `\tregions ${replicatedTo.join(',')}`;
}

/** Prints only the value of a key. Text ends in a newline; with `raw`, the bytes are printed unchanged. */
export function printValue(invocation: Invocation, result: KeyResult, raw: boolean): ExitCode {
  const { terminal, output } = invocation;
  const failed = describeFailure(result);
  if (output === 'json') {
    terminal.out(formatJson(jsonResponse(result)));
    return failed?.code ?? (result.value === null ? exitCode.refused : exitCode.valid);
  }
  if (failed !== null) {
    terminal.err(`${failed.text}\n`);
    return failed.code;
  }
  if (result.value === null) {
    terminal.err('not found\n');
    return exitCode.refused;
  }
  printDeadline(invocation, result);
  if (raw) {
    terminal.out(result.value);
    return exitCode.valid;
  }
  const json = jsonValue(result.value);
  if (!('value' in json)) {
    terminal.err(`the value is not text (${result.value.length} bytes); use --bytes to print the raw bytes\n`);
    return exitCode.failure;
  }
  terminal.out(json.value?.endsWith('\n') === true ? json.value : `${json.value ?? ''}\n`);
  return exitCode.valid;
}

/** Prints the result of reading a type other than a register. `print` formats the value for table output. */
export async function printView(
  invocation: Invocation,
  result: ViewResult,
  print: (shown: Shown) => string | Promise<string>,
): Promise<ExitCode> {
  const { terminal, output } = invocation;
  const failed = describeFailure(result);
  if (output === 'json') terminal.out(formatJson(await jsonOfView(result)));
  else if (failed !== null) terminal.err(`${failed.text}\n`);
  else if (result.view === null) terminal.err('not found\n');
  else {
    printDeadline(invocation, result);
    terminal.out(await print(result.view));
  }
  return failed?.code ?? (result.view === null ? exitCode.refused : exitCode.valid);
}

/** Uses standard error, because scripts take all of standard output for the value. */
function printDeadline({ terminal }: Invocation, result: Answered): void {
  if (result.expiresAtMs !== undefined) terminal.err(`${expiryText(result)}\n`);
}

async function jsonOfView({ view, valid, timeout, ...more }: ViewResult): Promise<object> {
  return { valid, timeout, view: view === null ? null : await shownJson(view), ...more };
}

function jsonResponse({ value, ...rest }: KeyResult): object {
  const { valid, timeout, ...more } = rest;
  return { valid, timeout, ...jsonValue(value), ...more };
}

/** Prints the state of a quorum-less write. */
export function printReceipt(invocation: Invocation, result: ReceiptResult): ExitCode {
  const { terminal, output } = invocation;
  if (output === 'json') terminal.out(formatJson(result));
  else if (result.timeout && result.replicatedTo !== undefined)
    terminal.err(`timeout, ${result.state}: ${stillReplicating(result.replicatedTo)}\n`);
  else if (result.timeout) terminal.err(`timeout; still ${result.state}\n`);
  else
    terminal.out(
      `${result.state}${result.reason === undefined ? '' : `\t${result.reason}`}${result.version === null ? '' : `\tversion ${result.version}`}${regionsText(result)}\n`,
    );
  if (result.timeout) return exitCode.timeout;
  return result.state === 'unknown' || result.state === 'rejected' ? exitCode.refused : exitCode.valid;
}
