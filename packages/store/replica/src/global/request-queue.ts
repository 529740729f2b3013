import type { Replica } from '../replica.ts';
import { isExpiredGlobalWrite } from '../state/global/global-state.ts';
import type { GlobalRequest } from '../state/global/messages.ts';
import { outcomeName } from '../state/global/outcomes.ts';

/** A node repeats a request much sooner than this, for as long as its caller waits. */
const ageMsMax = 60_000;
/** What a request costs in memory, apart from its key and values. */
const requestBytes = 512;

interface QueuedRequest {
  readonly request: GlobalRequest;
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

  /** A full queue drops the request, which its node repeats. */
  add(request: GlobalRequest): void {
    const { now, options } = this.#replica.nodeContext;
    const name = nameOf(request);
    const known = this.#byName.get(name);
    if (known !== undefined) return void (known.seenMs = now.monoMs);
    if (this.#bytes >= options.limits.queuedBytesMax || this.#isSettled(request)) return;
    this.#byName.set(name, { request, sinceMs: now.monoMs, seenMs: now.monoMs });
    this.#bytes += bytesOf(request);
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

  /** Since when the oldest request that needs a decision has waited, or null if there is none. */
  oldestMs(): number | null {
    return this.open().next().value?.sinceMs ?? null;
  }

  #isSettled(request: GlobalRequest): boolean {
    const { values, owns } = this.#replica.state;
    const { key } = request;
    if (!owns(key)) return true;
    if (request.kind === 'expire')
      return !isExpiredGlobalWrite(values.global, values.read(key)?.value ?? null, request.timeMs);
    const { outcomes } = values.global;
    return outcomes.mayBeForgotten(request.id) || outcomes.find(key, request.id.name) !== null;
  }
}

function nameOf(request: GlobalRequest): string {
  return `${request.kind} ${request.kind === 'expire' ? request.key : outcomeName(request.key, request.id.name)}`;
}

export function bytesOf(request: GlobalRequest): number {
  const valueBytes =
    request.kind === 'write' ? (request.value?.length ?? 0) + (request.expected?.value?.length ?? 0) : 0;
  return requestBytes + request.key.length + valueBytes;
}
