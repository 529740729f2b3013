import {
  keyStateBytes,
  prefixInterval,
  rangeOperation,
  type IntervalRead,
  type KeyInterval,
  type KeyState,
  type RangeOperation,
} from '@skerry/api';
import { assertPresent, emptyBytes, utf8Length } from '@skerry/base';
import {
  checkDatacenter,
  confirmed,
  lastContactMs,
  readHeaders,
  type ConsulRequest,
  type LeaderContact,
  type Reply,
} from './endpoint.ts';
import { ConsulError } from './errors.ts';
import { parseUint64 } from './go-text.ts';
import { blankOperation, entryJson, errorTextOf, stepsOf, type KvOperation } from './kv-steps.ts';
import { parseReadOptions, type ReadOptions } from './read-options.ts';
import { checkKey } from './target.ts';

interface KeyRead extends IntervalRead {
  /** Empty or absent: the read returns every key. */
  readonly separator?: string;
}

interface ReadResult {
  readonly entries: readonly KeyState[];
  readonly index: number;
  readonly revision: number;
  readonly contact: LeaderContact;
}

export async function getKeys(request: ConsulRequest): Promise<Reply> {
  const { query, rest: key } = request;
  const options = parseReadOptions(query);
  const isKeyList = query.has('keys');
  const isList = isKeyList || query.has('recurse');
  checkName(request, { isPrefix: isList });
  checkDatacenter(request, { isStaleKeyRead: options.isStale });
  const interval = isList ? prefixInterval(key) : { key };
  if (options.index > 0) await untilChanged(request, interval, options);
  const separator = isKeyList ? (query.get('separator') ?? query.get('seperator') ?? '') : '';
  const selection: KeyRead = isKeyList ? { ...interval, keysOnly: true, separator } : interval;
  const { entries, index, contact } = await read(request, selection, options).catch(async (error: unknown) => {
    const isLimited = error instanceof ConsulError && error.status === 429;
    if (!isLimited || !options.isConsistent || !(await monitorsLock(request, interval))) throw error;
    request.node.whenLimited('delay');
    return read(request, selection, options);
  });

  const headers = readHeaders(index, contact);
  const heldBytes = entries.reduce((sum, entry) => sum + keyStateBytes(entry), 0);
  const [first] = entries;
  if (first === undefined) return isKeyList && key === '' ? { headers, json: [] } : { status: 404, headers };
  if (isKeyList) {
    const form = JSON.stringify([key, separator]);
    return { headers, heldBytes, list: { entries, form, toJson: () => keyNames(entries, key, separator) } };
  }
  if (isList || !query.has('raw'))
    return { headers, heldBytes, list: { entries, form: 'entries', toJson: () => entries.map(entryJson) } };
  const body = first.value ?? emptyBytes;
  return { headers: { ...headers, ...rawHeaders(body) }, heldBytes, body };
}

export async function putKey(request: ConsulRequest): Promise<Reply> {
  const { host, query, rest: key } = request;
  parseReadOptions(query);
  checkName(request, { isPrefix: false });
  checkAtMostOne(query, ['cas', 'acquire', 'release']);
  // Consul ignores unknown parameters, but ignoring these would store a key that never expires.
  if (query.has('expiresIn') || query.has('expiresAt'))
    throw new ConsulError(400, "The Consul port cannot set a deadline; use Skerry's own API on the client port");
  const [flags, index] = [uint64Of(query, 'flags'), uint64Of(query, 'cas')];
  const verb = query.has('cas') ? 'cas' : query.has('acquire') ? 'lock' : query.has('release') ? 'unlock' : 'set';
  const session = query.get('acquire') ?? query.get('release') ?? '';
  const value = await request.body(host.limits().valueBytesMax, 'limits.valueBytesMax');
  return write(request, { verb, key, value, flags, index, session });
}

export async function deleteKeys(request: ConsulRequest): Promise<Reply> {
  const { query, rest: key } = request;
  parseReadOptions(query);
  checkAtMostOne(query, ['recurse', 'cas']);
  checkName(request, { isPrefix: query.has('recurse') });
  const verb = query.has('recurse') ? 'delete-tree' : query.has('cas') ? 'delete-cas' : 'delete';
  return write(request, { ...blankOperation, verb, key, index: uint64Of(query, 'cas') });
}

/** Returns when the interval's index exceeds the client's, one of its keys changes, or the wait ends. */
async function untilChanged(request: ConsulRequest, interval: KeyInterval, options: ReadOptions): Promise<void> {
  const startedMs = performance.now();
  // A lock holder takes any error for the loss of its lock. The query waits for its turn once, and counts as one request.
  request.node.whenLimited('delay');
  const { index, revision } = await read(request, { ...interval, countOnly: true }, options);
  request.node.whenLimited('serve');
  if (index > options.index) return;
  // A node without a leader would miss changes. The read that follows tells the client so, unless it may be stale.
  const { consistent, orStale } = rangeOf(request, interval, options);
  const needsLeader = consistent && orStale !== true;
  // An index above that of the interval may come from a history that a restore has replaced. A watch from there ends as compacted.
  const after = index < options.index ? Math.min(options.index, revision) : revision;
  await request.node.block(
    { kind: 'changes', ...interval, fromRevision: after + 1, keysOnly: true, filtered: true },
    Math.max(0, options.waitMs - (performance.now() - startedMs)),
    (page) => page.kind !== 'changes' || page.events.length > 0 || (needsLeader && page.behind === true),
  );
}

/**
 * Consul's locks and semaphores begin to monitor their key with a `consistent` read that has no index yet. This tells such a read from
 * others by the lock: a key that a session holds, or the coordination key of a semaphore under the prefix.
 */
async function monitorsLock({ node, host }: ConsulRequest, { key, end }: KeyInterval): Promise<boolean> {
  const lockKey = end === undefined ? key : `${key.replace(/\/$/, '')}/.lock`;
  if (utf8Length(lockKey) > host.limits().keyBytesMax) return false;
  node.whenLimited('serve');
  const options = { consistent: true, staleReadPrefixes: [], filtered: true };
  const { entries } = await node.read('range', rangeOperation({ key: lockKey, keysOnly: true }, options));
  return entries.some(({ lease }) => end !== undefined || lease !== undefined);
}

async function read(request: ConsulRequest, selection: KeyRead, options: ReadOptions): Promise<ReadResult> {
  const answer = await request.node.read('range', rangeOf(request, selection, options));
  const summary = assertPresent(answer.summary, 'a range with a selection has a summary');
  const contact = options.isStale || !summary.hasLeader || summary.stalenessMs !== undefined ? summary : confirmed;
  if (options.isStale && lastContactMs(contact) > options.stalenessMsMax)
    return read(request, selection, { ...options, isStale: false, isConsistent: true });
  const { revision, lastChange = revision } = summary;
  return { entries: answer.entries, index: lastChange, revision, contact };
}

function rangeOf({ host }: ConsulRequest, selection: KeyRead, options: ReadOptions): RangeOperation {
  const staleReadPrefixes = options.isConsistent ? [] : host.staleReadPrefixes();
  const { separator = '', ...keys } = selection;
  const operation = rangeOperation(keys, {
    consistent: !options.isStale,
    staleReadPrefixes,
    filtered: true,
    lastChange: true,
  });
  return separator === '' ? operation : { ...operation, separator };
}

async function write(request: ConsulRequest, operation: KvOperation): Promise<Reply> {
  checkDatacenter(request);
  const steps = assertPresent(stepsOf(operation), 'the verb is known');
  const { failures } = await request.node.write('program', { kind: 'program', steps, consistent: true });
  const [failure] = failures;
  if (failure === undefined) return { json: true };
  const text = errorTextOf(operation, failure);
  if (text === null) return { json: false };
  throw new ConsulError(failure.reason === 'wrongType' ? 400 : failure.reason === 'valueTooLarge' ? 413 : 500, text);
}

/** Cuts each key after the first separator that follows the prefix. */
function keyNames(entries: readonly KeyState[], prefix: string, separator: string): string[] {
  const names: string[] = [];
  for (const { key } of entries) {
    const at = separator === '' ? -1 : key.indexOf(separator, prefix.length);
    const name = at < 0 ? key : key.slice(0, at + separator.length);
    if (name !== names.at(-1)) names.push(name);
  }
  return names;
}

/** Consul guesses the content type. Skerry only tells text from binary data, so that a browser never runs a stored page. */
function rawHeaders(value: Uint8Array): Record<string, string> {
  if (value.length === 0) return {};
  const isBinary = value
    .subarray(0, 512)
    .some((byte) => byte < 0x20 && !'\t\n\f\r\u001b'.includes(String.fromCharCode(byte)));
  return { 'Content-Type': isBinary ? 'application/octet-stream' : 'text/plain; charset=utf-8' };
}

function checkName({ host, rest }: ConsulRequest, { isPrefix }: { readonly isPrefix: boolean }): void {
  if (rest === '' && !isPrefix) throw new ConsulError(400, 'Missing key name');
  checkKey(rest, host.limits().keyBytesMax);
}

function checkAtMostOne(query: URLSearchParams, names: readonly string[]): void {
  if (names.filter((name) => query.has(name)).length <= 1) return;
  const shown = new URLSearchParams(query);
  // Clients log this message.
  shown.delete('token');
  shown.sort();
  throw new ConsulError(400, `Conflicting flags: ${shown.toString()}`);
}

function uint64Of(query: URLSearchParams, name: string): bigint {
  const parsed = parseUint64(query.get(name) ?? '0');
  if ('problem' in parsed) throw new ConsulError(500, parsed.problem);
  return parsed.value;
}
