import { compareStamps } from '@skerry/crdt';
import type { Replica } from '../replica.ts';
import { isExpiredGlobalWrite } from '../state/global/global-state.ts';
import type { GlobalRequest } from '../state/global/messages.ts';
import { outcomeName } from '../state/global/outcomes.ts';
import { hasKeyState } from '../state/global/key-state.ts';
import { lockRecordIn, lockRecordKey } from './lock-records.ts';

/** A node repeats a request much sooner than this, for as long as its caller waits. */
const ageMsMax = 60_000;
/** What a request costs in memory, apart from its key and values. */
const requestBytes = 512;

interface QueuedRequest {
  /** The latest repeat, whose base is the one that its region can still provide. */
  request: GlobalRequest;
  /** When the request appeared first, and when it was last repeated. */
  readonly sinceMs: number;
  seenMs: number;
}

/** The requests that a leader has seen in the logs and that have no outcome yet, oldest first. */
export class RequestQueue {
  readonly #replica: Replica;
  readonly #byName: Map<string, QueuedRequest> = new Map();
  #bytes = 0;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  get isEmpty(): boolean {
    return this.#byName.size === 0;
  }

  /** Returns true if the request is new. A full queue drops it, and its node repeats it. */
  add(request: GlobalRequest): boolean {
    const { now, options } = this.#replica.nodeContext;
    const name = nameOf(request);
    const known = this.#byName.get(name);
    if (known !== undefined) {
      this.#bytes += bytesOf(request) - bytesOf(known.request);
      [known.request, known.seenMs] = [request, now.monoMs];
      return false;
    }
    if (this.#bytes >= options.limits.queuedBytesMax || this.#isSettled(request)) return false;
    this.#byName.set(name, { request, sinceMs: now.monoMs, seenMs: now.monoMs });
    this.#bytes += bytesOf(request);
    return true;
  }

  /** Yields the requests that still need a decision, and drops the others on the way. */
  *open(): Generator<QueuedRequest, void, undefined> {
    const { monoMs } = this.#replica.nodeContext.now;
    for (const [name, queued] of this.#byName) {
      const { request, seenMs } = queued;
      if (monoMs - seenMs <= ageMsMax && !this.#isSettled(request)) yield queued;
      else {
        this.#byName.delete(name);
        this.#bytes -= bytesOf(request);
      }
    }
  }

  /** Since when the oldest request that this leader could evaluate has waited, or null if there is none. */
  oldestMs(): number | null {
    const { state } = this.#replica;
    for (const { request, sinceMs } of this.open()) {
      const base = request.kind === 'write' ? request.added?.base : undefined;
      if (base === undefined || hasKeyState(state.read(request.key)?.value ?? null, state.header.context, base))
        return sinceMs;
    }
    return null;
  }

  #isSettled(request: GlobalRequest): boolean {
    const { values, owns } = this.#replica.state;
    const { key } = request;
    if (!owns(key)) return true;
    if (request.kind === 'expire')
      return !isExpiredGlobalWrite(values.global, values.read(key)?.value ?? null, request.timeMs);
    if (request.kind === 'endLock') {
      const lock = lockRecordIn(values.read(lockRecordKey(key))?.value ?? null);
      return lock === null || compareStamps(lock.renewal, request.renewal) > 0;
    }
    const { outcomes } = values.global;
    return outcomes.mayBeForgotten(request.id) || outcomes.find(key, request.id.name) !== null;
  }
}

function nameOf(request: GlobalRequest): string {
  return `${request.kind} ${'id' in request ? outcomeName(request.key, request.id.name) : request.key}`;
}

export function bytesOf(request: GlobalRequest): number {
  if (request.kind !== 'write') return requestBytes + request.key.length;
  const compared = request.added?.compares?.map((one) => (one.kind === 'value' ? one.equals : null)) ?? [];
  const values = [request.value, request.expected?.value, ...compared];
  return values.reduce((sum, value) => sum + (value?.length ?? 0), requestBytes + request.key.length);
}
