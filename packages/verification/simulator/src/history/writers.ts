import { utf8Decode, type RegionId } from '@skerry/base';
import type { ClientRequest } from '@skerry/replica';
import type { Machine } from '@skerry/testing/internal';

/** The writes that one region's nodes received, which the history must attribute to them. */
export class Writers {
  /** True if a node of the region has run anti-entropy with another region, which can miss purges. */
  hasExchanged = false;
  /** By key: the highest version below which a purge was acknowledged, or '' if none was. */
  readonly purges: Map<string, string> = new Map();
  readonly #region: RegionId;
  /**
   * The possible authors of each key and value. They include null if the receiving node did not know yet that history
   * is enabled, because it may then drop the author.
   */
  readonly #authors: Map<string, Set<string | null>> = new Map();

  constructor(region: RegionId) {
    this.#region = region;
  }

  /** Returns the request with an author, as the server would add it. */
  sign(request: ClientRequest, keepsAuthor: boolean): ClientRequest {
    if (request.id === undefined) return request;
    const author = `${this.#region}/${request.id.client.slice(-8)}/${request.id.sequence}`;
    for (const { key, value } of writesOf(request.operation)) {
      const name = nameOf(key, value);
      const authors = (this.#authors.get(name) ?? new Set()).add(author);
      this.#authors.set(name, keepsAuthor ? authors : authors.add(null));
    }
    return { ...request, author };
  }

  observe({ core }: Machine): void {
    const replicas = core?.replicasForTests ?? [];
    this.hasExchanged ||= replicas.some(
      ({ links, linkCounters }) => links.antiEntropy.isRunning || linkCounters.exchanges > 0,
    );
  }

  authorsOf(key: string, value: Uint8Array | null): ReadonlySet<string | null> {
    return this.#authors.get(nameOf(key, value)) ?? new Set();
  }
}

function nameOf(key: string, value: Uint8Array | null): string {
  return JSON.stringify([key, value === null ? null : utf8Decode(value)]);
}

function writesOf(operation: ClientRequest['operation']): { key: string; value: Uint8Array | null }[] {
  switch (operation.kind) {
    case 'set':
      return [operation];
    case 'delete':
      return [{ key: operation.key, value: null }];
    case 'swap':
      return [{ key: operation.key, value: operation.newValue }];
    case 'txn':
      return [...operation.then, ...operation.otherwise].flatMap((one) =>
        one.kind === 'get' ? [] : [{ key: one.key, value: one.kind === 'set' ? one.value : null }],
      );
    default:
      return [];
  }
}
