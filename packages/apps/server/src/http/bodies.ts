import { utf8Decode } from '@skerry/base';
import {
  encodingOf,
  type HttpConflictsResponse,
  type HttpEntry,
  type HttpKeyResponse,
  type HttpListResponse,
  type HttpReceiptResponse,
  type HttpTxnResponse,
  type HttpView,
  parseFields,
  type HttpWatchEvent,
} from '@skerry/protocol';
import type { Answer, KeyAnswer, ListEntry, ValueView, WatchAnswer, WatchEvent } from '@skerry/replica';
import { HttpError, receiptAddress, ticketAddress } from './problem.ts';

type Of<Kind extends Answer['kind']> = Extract<Answer, { kind: Kind }>;

export function problemOf({ code, detail, details, ticket }: Of<'error'>): HttpError {
  return new HttpError(code, detail, ticket === undefined ? { details } : { details, ticket });
}

/** Narrows a response to `kind`. Throws an error response as an {@link HttpError}. */
export function expectAnswer<Kind extends Exclude<Answer['kind'], 'error'>>(answer: Answer, kind: Kind): Of<Kind> {
  if (answer.kind === 'error') throw problemOf(answer);
  if (answer.kind !== kind) throw new Error(`expected a response of kind ${kind}, received ${answer.kind}`);
  return answer as Of<Kind>;
}

/**
 * Throws `TIMEOUT` if the response timed out. The error is definite for a read, and for a `notApplied` write, which
 * will never be applied.
 */
export function requireInTime(answer: {
  readonly timeout: boolean;
  readonly outcome?: string;
  readonly ticket?: string;
  readonly replicatedTo?: readonly string[];
}): void {
  if (!answer.timeout) return;
  const outcome = answer.outcome ?? 'notApplied';
  const { replicatedTo } = answer;
  const replicating =
    replicatedTo === undefined ? '' : '; too few regions have confirmed the write, which continues to replicate';
  throw new HttpError('TIMEOUT', `outcome: ${outcome}${replicating}`, {
    ...(replicatedTo && { replicatedTo }),
    definite: outcome === 'notApplied',
    ...(answer.ticket === undefined ? {} : { ticket: answer.ticket }),
  });
}

export function keyBody(answer: KeyAnswer, region: string): HttpKeyResponse {
  return {
    valid: answer.valid,
    timeout: answer.timeout,
    ...contentOf(answer),
    version: answer.version,
    ...expiryFields(answer),
    ...(answer.outcome === undefined ? {} : { outcome: answer.outcome }),
    ...(answer.receipt === undefined ? {} : { receipt: receiptAddress(answer.receipt) }),
    ...(answer.ticket === undefined ? {} : { ticket: ticketAddress(answer.ticket) }),
    ...(answer.behind === undefined ? {} : { behind: true }),
    ...(answer.stalenessMs !== undefined && { stalenessMs: answer.stalenessMs }),
    ...(answer.replicatedTo && { replicatedTo: answer.replicatedTo }),
    region,
  };
}

/** Converts the result of a conditional write, which runs as a transaction, to the result of a single-key write. */
export function keyAnswerOfTxn(answer: Of<'txn'>): KeyAnswer {
  return {
    kind: 'key',
    valid: answer.succeeded && !answer.timeout,
    timeout: answer.timeout,
    value: null,
    version: answer.results[0]?.version ?? null,
    ...expiryFields(answer.results[0]),
    outcome: answer.outcome,
    ...(answer.replicatedTo && { replicatedTo: answer.replicatedTo }),
    ...(answer.ticket === undefined ? {} : { ticket: answer.ticket }),
  };
}

export function txnBody(answer: Of<'txn'>, region: string): HttpTxnResponse {
  return {
    succeeded: answer.succeeded,
    results: answer.results.map((one) => ({
      key: one.key,
      ...contentOf(one),
      version: one.version,
      ...expiryFields(one),
    })),
    ...(answer.short && { short: answer.short }),
    ...(answer.behind && { behind: true }),
    ...(answer.replicatedTo && { replicatedTo: answer.replicatedTo }),
    region,
  };
}

/** The JSON text of an {@link HttpListResponse}. */
export function listJson(answer: Of<'list'>, region: string): Buffer {
  const rest: Omit<HttpListResponse, 'entries'> = {
    next: answer.next,
    timeout: answer.timeout,
    region,
    ...(answer.behind && { behind: true }),
    ...(answer.stalenessMs !== undefined && { stalenessMs: answer.stalenessMs }),
  };
  return wrap(
    encodingOf(answer.entries, 'http', () => jsonOf(answer.entries.map(listedBody))),
    '{"entries":',
    `,${JSON.stringify(rest).slice(1)}`,
  );
}

/** The server-sent event whose data is an {@link HttpWatchEvent}. */
export function watchEvent({ events, cursor, reset, behind }: WatchAnswer): Buffer {
  const rest: Omit<HttpWatchEvent, 'events'> = { cursor, ...(reset && { reset }), ...(behind && { behind }) };
  // Pages of the initial state have no cursor. An empty ID would erase the event source's last ID, so it would resume
  // without the remaining pages.
  const id = cursor === '' ? '' : `id: ${cursor}\n`;
  return wrap(
    encodingOf(events, 'http', () => jsonOf(events.map(entryBody))),
    `${id}data: {"events":`,
    `,${JSON.stringify(rest).slice(1)}\n\n`,
  );
}

function jsonOf(entries: readonly object[]): Buffer {
  return Buffer.from(JSON.stringify(entries));
}

function wrap(list: Uint8Array, before: string, after: string): Buffer {
  return Buffer.concat([Buffer.from(before), list, Buffer.from(after)]);
}

export function receiptBody(answer: Of<'receipt'>, region: string): HttpReceiptResponse {
  return {
    state: answer.state,
    ...(answer.reason === undefined ? {} : { reason: answer.reason }),
    version: answer.version,
    timeout: answer.timeout,
    ...(answer.replicatedTo && { replicatedTo: answer.replicatedTo }),
    region,
  };
}

export function conflictsBody(answer: Of<'conflicts'>): HttpConflictsResponse {
  return {
    entries: answer.entries.map(conflictBody),
    next: answer.next,
    ...(answer.behind && { behind: true }),
  };
}

export function conflictBody(entry: Of<'conflicts'>['entries'][number]): HttpConflictsResponse['entries'][number] {
  return {
    ...entry,
    loser: entry.loser === null ? null : viewBody(entry.loser),
    winner: entry.winner === null ? null : viewBody(entry.winner),
  };
}

export function entryBody(entry: ListEntry & Pick<WatchEvent, 'pending'>): HttpWatchEvent['events'][number] {
  const { key, version } = entry;
  return {
    key,
    ...contentOf(entry),
    version,
    ...expiryFields(entry),
    ...(entry.pending && { pending: true }),
  };
}

/** A listed key exists, so its `value` is never null. */
function listedBody(entry: ListEntry): HttpEntry {
  if (entry.value !== null || entry.view !== undefined) return entryBody(entry);
  return { key: entry.key, version: entry.version, ...expiryFields(entry) };
}

/** Omits `value` beside a `view`, because null stands for a missing key. */
function contentOf({ value, view }: Pick<ListEntry, 'value' | 'view'>): Pick<HttpEntry, 'value' | 'encoding' | 'view'> {
  return view === undefined ? textOf(value) : { view: viewBody(view) };
}

type ExpiryFields = Pick<ListEntry, 'expiresAtMs' | 'expired'>;

/** Copies the deadline and the mark of an expiry, if they are set. */
export function expiryFields({ expiresAtMs, expired }: ExpiryFields = {}): ExpiryFields {
  return { ...(expiresAtMs !== undefined && { expiresAtMs }), ...(expired && { expired }) };
}

/** Converts a view to JSON. A document's bytes are always base64, even if they are valid UTF-8. */
function viewBody(view: ValueView): HttpView {
  if (view.type === 'map') return { type: view.type, fields: parseFields(view.fields) };
  const { type, ...fields } = view;
  const isText = type !== 'document';
  const body = Object.entries<unknown>(fields).flatMap(([name, field]): (readonly [string, unknown])[] => {
    const parts = field instanceof Uint8Array ? [field] : field;
    if (!Array.isArray(parts) || (parts.length > 0 && !(parts[0] instanceof Uint8Array))) return [[name, field]];
    const { texts, ...encoding } = isText ? textsOf(parts) : { texts: parts.map(base64) };
    return [[name, field instanceof Uint8Array ? (texts[0] ?? '') : texts], ...Object.entries(encoding)];
  });
  return { type, ...Object.fromEntries(body) } as HttpView;
}

export function textOf(value: Uint8Array | null): { readonly value: string | null; readonly encoding?: 'base64' } {
  if (value === null) return { value: null };
  const { texts, ...encoding } = textsOf([value]);
  return { value: texts[0] ?? '', ...encoding };
}

/** Decodes the values as UTF-8 text. If any value is not valid UTF-8, all are encoded as base64. */
export function textsOf(values: readonly Uint8Array[]): {
  readonly texts: readonly string[];
  readonly encoding?: 'base64';
} {
  const texts: string[] = [];
  for (const value of values) {
    const text = utf8Decode(value);
    if (text === null) return { texts: values.map(base64), encoding: 'base64' };
    texts.push(text);
  }
  return { texts };
}

function base64(value: Uint8Array): string {
  return Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64');
}
