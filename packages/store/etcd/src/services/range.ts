import {
  mapList,
  rangeOperation,
  sortTargets,
  type IntervalRead,
  type IntervalResult,
  type KeyState,
} from '@skerry/api';
import { knownError } from '../errors.ts';
import type { RangeRequest, RangeResponse, ResponseHeader } from '../generated/rpc.ts';
import { clamp, intervalOf, keyValueOf, noKeys } from './keys.ts';
import type { AnswerOf, Operation, UnaryCall } from './service.ts';

const sortOrder = { none: 0, ascend: 1, descend: 2 } as const;

type RangeCall = UnaryCall<RangeRequest, RangeResponse>;

export function range(call: RangeCall): void {
  const { request, member } = call;
  checkRange(request);
  const options = { consistent: !request.serializable, staleReadPrefixes: member.host.staleReadPrefixes() };
  call.ask(rangeOperation(readOf(request), options), respondToRange);
}

function respondToRange(call: RangeCall, { entries, summary }: AnswerOf<'range'>): void {
  if (summary === undefined) throw knownError('timeout');
  const header = call.member.header(summary.revision, summary.term);
  call.respond(rangeResponse(call.request, { entries, count: summary.count, more: summary.more }, header));
}

/** Reads no key, so any valid token may send it. It yields the revision for a header, and passes rate limits and the audit log. */
export function revisionProbe(consistent: boolean): Operation {
  return rangeOperation({ ...noKeys, countOnly: true }, { consistent, staleReadPrefixes: [], filtered: true });
}

export function checkRange(request: RangeRequest): void {
  if (request.key.length === 0) throw knownError('emptyKey');
  const isOrder = request.sortOrder >= sortOrder.none && request.sortOrder <= sortOrder.descend;
  if (!isOrder || sortTargets[request.sortTarget] === undefined) throw knownError('invalidSort');
}

export function readOf(request: RangeRequest): IntervalRead {
  const read: { -readonly [Name in keyof IntervalRead]: IntervalRead[Name] } = intervalOf(request);
  if (request.revision > 0) read.revision = clamp(request.revision);
  if (request.countOnly) read.countOnly = true;
  if (sortsOnlyPage(request)) return { ...read, limit: clamp(request.limit + 1) };
  if (request.limit > 0) read.limit = clamp(request.limit);
  if (request.keysOnly) read.keysOnly = true;
  // etcd numbers its sort targets in the same order.
  if (request.sortTarget !== 0) read.sortBy = sortTargets[request.sortTarget] ?? 'key';
  if (request.sortOrder === sortOrder.descend) read.descending = true;
  if (request.minModRevision > 0) read.minModRevision = clamp(request.minModRevision);
  if (request.minCreateRevision > 0) read.minCreateRevision = clamp(request.minCreateRevision);
  // A negative maximum excludes every key, as 0 does for the node.
  if (request.maxModRevision !== 0) read.maxModRevision = Math.max(0, clamp(request.maxModRevision));
  if (request.maxCreateRevision !== 0) read.maxCreateRevision = Math.max(0, clamp(request.maxCreateRevision));
  return read;
}

export function rangeResponse(request: RangeRequest, result: IntervalResult, header: ResponseHeader): RangeResponse {
  const { entries, count, more } = sortsOnlyPage(request) ? sortPage(request, result) : result;
  return { header, kvs: mapList(entries, 'etcd', keyValueOf), more, count };
}

/** Given a sort target and a limit, but no order and no filter, etcd sorts only the first `limit + 1` keys. */
function sortsOnlyPage(request: RangeRequest): boolean {
  if (request.sortTarget === 0 || request.sortOrder !== sortOrder.none || request.limit <= 0) return false;
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].every((bound) => bound === 0);
}

function sortPage({ sortTarget, limit, keysOnly }: RangeRequest, { entries, count }: IntervalResult): IntervalResult {
  const target = sortTargets[sortTarget] as Exclude<(typeof sortTargets)[number], 'key'>;
  const compare = (a: KeyState, b: KeyState): number =>
    target === 'value' ? Buffer.compare(a.value as Uint8Array, b.value as Uint8Array) : a[target] - b[target];
  const page = entries.toSorted(compare).slice(0, limit);
  return {
    entries: keysOnly ? page.map((entry) => ({ ...entry, value: null })) : page,
    count,
    more: entries.length > limit,
  };
}
