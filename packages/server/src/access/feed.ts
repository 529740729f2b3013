import type { NodeAnswer, RequestHandle } from '@skerry/replica';
import type { OpenRequests, RequestOwner } from '../requests.ts';
import type { KeptRules } from './kept-rules.ts';
import { accessPrefix } from './records.ts';
import type { AccessTable } from './table.ts';

/** What failed is tried again after this. */
const againMs = 200;

/**
 * Keeps the table as the store has it, by a watch of this node's own. It shows what this node has applied, so rules hold without a
 * quorum, too, as far as they are known here.
 */
export class AccessFeed implements RequestOwner {
  readonly #requests: OpenRequests;
  readonly #table: AccessTable;
  readonly #kept: KeptRules;
  readonly #records = new Map<string, Uint8Array>();
  #isLoaded = false;
  #handle: RequestHandle | null = null;
  /** Of the state that is being told. */
  #keys = new Set<string>();
  #timer: NodeJS.Timeout | undefined;
  #onLoaded: (() => void)[] = [];

  constructor(requests: OpenRequests, table: AccessTable, kept: KeptRules) {
    this.#requests = requests;
    this.#table = table;
    this.#kept = kept;
  }

  /** Reads all of it anew; resolves when it is in force. Later changes follow by themselves. */
  load(): Promise<void> {
    const loaded = new Promise<void>((resolve) => this.#onLoaded.push(resolve));
    this.#begin();
    return loaded;
  }

  stop(): void {
    clearTimeout(this.#timer);
    if (this.#handle !== null) this.#requests.cancel(this.#handle);
    this.#handle = null;
  }

  onAnswer(_tag: number, answer: NodeAnswer): void {
    if (answer.kind !== 'watch') {
      this.#handle = null;
      this.#timer = setTimeout(() => this.#begin(), againMs);
      return;
    }
    this.#table.apply(answer.events);
    for (const { key, value } of answer.events) {
      if (value === null) this.#records.delete(key);
      else this.#records.set(key, value);
    }
    const isPage = answer.reset === 'more' || answer.more === true;
    if (answer.reset !== undefined) for (const { key } of answer.events) this.#keys.add(key);
    if (answer.reset === 'last') {
      this.#table.keepOnly(this.#keys);
      for (const key of this.#records.keys()) if (!this.#keys.has(key)) this.#records.delete(key);
      this.#keys = new Set();
      this.#isLoaded = true;
      for (const resolve of this.#onLoaded.splice(0)) resolve();
    }
    this.#requests.rulesChanged();
    if (this.#isLoaded && (answer.events.length > 0 || answer.reset === 'last')) this.#kept.save(this.#records);
    if (isPage && this.#handle !== null) this.#requests.watchReady(this.#handle);
  }

  #begin(): void {
    this.stop();
    this.#keys = new Set();
    const operation = { kind: 'watch', key: accessPrefix, prefix: true, cursor: '' } as const;
    this.#handle = this.#requests.open(this, { operation, timeoutMs: null }, null);
  }
}
