import { inInterval, type KeyInterval } from '@skerry/api';
import { assertPresent } from '@skerry/base';
import type { MachineParts } from '../machine-parts.ts';
import { decoded, encoded, record, uint48 } from '../encoding/record.ts';
import { requestLayout, type GlobalRequest, type RequestId, type WriteRequest } from './messages.ts';
import { outcomeName } from './outcomes.ts';

export interface OpenRequest {
  readonly key: string;
  readonly id: RequestId;
  /** The cluster time at which the request was last logged. */
  readonly loggedMs: number;
  /** The cluster time at which it was first logged. */
  readonly openedMs: number;
}

type Times = Pick<OpenRequest, 'loggedMs' | 'openedMs'>;

const storedLayout = record<Times & { readonly request: GlobalRequest }>({
  loggedMs: uint48,
  openedMs: uint48,
  request: requestLayout,
});

/**
 * The global writes that this region has requested, and whose commits it has not applied (`Gw/NAME/KEY`). Such a write may already be
 * decided, so this region must order its own writes of the key after it, and must not act on the key's value (I3).
 */
export class OpenRequests {
  readonly #parts: MachineParts;
  readonly #prefix: string;
  /** By key, and then by the name of the write. The values stay in the storage. */
  readonly #byKey: Map<string, Map<string, OpenRequest>> = new Map();

  constructor(parts: MachineParts) {
    const range = parts.keys.range('Gw');
    this.#parts = parts;
    this.#prefix = range.from;
    for (const { value } of parts.store.scan(range)) {
      const { request, ...times } = decoded(storedLayout, value);
      this.#index(request as WriteRequest, times);
    }
  }

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  has(key: string): boolean {
    return this.#byKey.has(key);
  }

  /** A key of these intervals that has an open request, or null. */
  firstKeyIn(intervals: readonly KeyInterval[]): string | null {
    for (const interval of intervals) {
      const keys = interval.end === undefined ? [interval.key] : this.#byKey.keys();
      for (const key of keys) if (this.#byKey.has(key) && inInterval(key, interval)) return key;
    }
    return null;
  }

  namesOf(key: string): string[] {
    return [...(this.#byKey.get(key)?.keys() ?? [])];
  }

  isOpen(key: string, name: string): boolean {
    return this.#byKey.get(key)?.has(name) === true;
  }

  all(): OpenRequest[] {
    return [...this.#byKey.values()].flatMap((ofKey) => [...ofKey.values()]);
  }

  /** Lowers a limit for the collection of tombstones. A delete that follows an open request must still be there to win against its commit. */
  limitCollection(untilMs: number): number {
    return this.all().reduce((limitMs, { openedMs }) => Math.min(limitMs, openedMs - 1), untilMs);
  }

  requestOf({ key, id }: OpenRequest): GlobalRequest {
    const stored = this.#parts.store.get(this.#prefix + outcomeName(key, id.name));
    return decoded(storedLayout, assertPresent(stored, 'an open request is stored')).request;
  }

  add(request: WriteRequest): void {
    const { store, header } = this.#parts;
    const openedMs = this.#byKey.get(request.key)?.get(request.id.name)?.openedMs ?? header.clusterMs;
    const times = { loggedMs: header.clusterMs, openedMs };
    const stored = encoded(storedLayout, { ...times, request }, 256 + (request.value?.length ?? 0));
    store.defer(this.#prefix + outcomeName(request.key, request.id.name), stored);
    this.#index(request, times);
  }

  close(key: string, name: string): void {
    const ofKey = this.#byKey.get(key);
    if (ofKey?.delete(name) !== true) return;
    if (ofKey.size === 0) this.#byKey.delete(key);
    this.#parts.store.deferDelete(this.#prefix + outcomeName(key, name));
  }

  #index({ key, id }: WriteRequest, times: Times): void {
    const ofKey = this.#byKey.get(key) ?? new Map<string, OpenRequest>();
    this.#byKey.set(key, ofKey.set(id.name, { key, id, ...times }));
  }
}
