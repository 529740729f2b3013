import type { RegionId } from '@skerry/base';
import {
  acknowledgement,
  partitionOf,
  type Compare,
  type ListEntry,
  type RegionCount,
  type TxnOperation,
} from '@skerry/protocol';
import type { Answer, ClientRequest } from '@skerry/replica';
import { keysNamedBy } from '../../callers/named-keys.ts';
import type { OpenRequests } from '../../requests/requests.ts';
import { ClientIdPool, type PooledWrite, type ClientIdPoolOptions } from '../../requests/client-id-pool.ts';

export interface RecordStoreOptions extends Omit<ClientIdPoolOptions, 'acknowledge'> {
  readonly requests: OpenRequests;
  readonly region: RegionId;
  readonly partitionCount: number;
}

export interface Stored {
  /** Null if the key holds another type than a register. */
  readonly value: Uint8Array | null;
  readonly version: string;
}

const callTimeoutMs = 10_000;
const pageLimit = 256;

/** Consistent reads and writes with the node's own privileges. A call rejects if it fails or times out. */
export class RecordStore {
  readonly #options: RecordStoreOptions;
  readonly #clientIds: ClientIdPool;

  constructor(options: RecordStoreOptions) {
    const { requests, region } = options;
    this.#options = options;
    this.#clientIds = new ClientIdPool({
      ...options,
      acknowledge: (next) => void requests.ask(acknowledgement({ ...next, region }), null),
    });
  }

  /** Uses a listing, which also accepts a key that holds another type than a register. */
  async get(key: string): Promise<Stored | null> {
    const [entry] = (await this.#page({ prefix: key, after: '', limit: 1, keysOnly: false })).entries;
    return entry?.key === key ? entry : null;
  }

  async keys(prefix: string): Promise<string[]> {
    const keys: string[] = [];
    for (let after: string | null = ''; after !== null;) {
      const page = await this.#page({ prefix, after, limit: pageLimit, keysOnly: true });
      keys.push(...page.entries.map(({ key }) => key));
      after = page.next;
    }
    return keys;
  }

  /** Returns false if a condition does not hold. */
  async write(writes: readonly TxnOperation[], compares: readonly Compare[] = []): Promise<boolean> {
    const operation = { kind: 'txn', compares, then: writes, otherwise: [] } as const;
    const partition = partitionOf(keysNamedBy(operation)[0] ?? '', this.#options.partitionCount);
    const attempt = async (write: PooledWrite): Promise<Answer> => {
      const answer = await this.#ask({ operation, id: write.id, timeoutMs: callTimeoutMs });
      write.release(answer);
      const retry = write.retryAfter(answer);
      return retry === null ? answer : attempt(retry);
    };
    const answer = await attempt(this.#clientIds.begin({ partition, caller: '', consistent: true }));
    if (answer.kind !== 'txn' || answer.timeout) throw failure(answer);
    return answer.succeeded;
  }

  /**
   * Waits until so many regions have the writes of this region, and then until this region has theirs. Returns false if
   * either takes longer than `timeoutMs`.
   */
  async exchange(regions: RegionCount, timeoutMs: number = callTimeoutMs): Promise<boolean> {
    const sent = await this.#ask({ operation: { kind: 'replicated' }, regions, timeoutMs });
    if (sent.kind !== 'replicated') throw failure(sent);
    if (sent.timeout) return false;
    // A listing waits for every partition.
    const operation = { kind: 'list', prefix: '', after: '', limit: 1, keysOnly: true, consistent: true } as const;
    const received = await this.#ask({ operation, regions, timeoutMs });
    if (received.kind !== 'list') throw failure(received);
    return !received.timeout;
  }

  async hasEvictedRegion(): Promise<boolean> {
    const answer = await this.#ask({ operation: { kind: 'regions' }, timeoutMs: callTimeoutMs });
    if (answer.kind !== 'regions') throw failure(answer);
    return answer.regions.some(({ state }) => state === 'evicted');
  }

  async #page(query: {
    readonly prefix: string;
    readonly after: string;
    readonly limit: number;
    readonly keysOnly: boolean;
  }): Promise<{ readonly entries: readonly ListEntry[]; readonly next: string | null }> {
    const operation = { kind: 'list', ...query, consistent: true } as const;
    const answer = await this.#ask({ operation, timeoutMs: callTimeoutMs });
    // A long key can have a prefix that is too long to have records.
    if (answer.kind === 'error' && answer.code === 'KEY_TOO_LONG') return { entries: [], next: null };
    if (answer.kind !== 'list' || answer.timeout) throw failure(answer);
    return answer;
  }

  #ask(request: ClientRequest): Promise<Answer> {
    return this.#options.requests.ask(request, null).answer;
  }
}

function failure(answer: Answer): Error {
  return new Error(answer.kind === 'error' ? `${answer.code}: ${answer.detail}` : 'the region has no quorum');
}
