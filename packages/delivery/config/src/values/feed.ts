import type { Client, Coverage, WatchedChange, WholeBatch } from '@skerry/client';

/** The parts of a client that an instance reads through. A client of 0.4 has no `watchWhole`, and `home` is needed only for `{region}`. */
export type Watcher = Pick<Client, 'watch'> &
  Partial<Pick<Client, 'watchWhole' | 'cluster'>> & { readonly home?: string };

/** A batch from `watchWhole` or from a plain `watch`. A plain watch has no session token, so its coverage is `unknown`. */
export interface FeedBatch extends Omit<WholeBatch, 'coverage' | 'isWhole'> {
  readonly coverage: Coverage | 'unknown';
}

/** One watch, which begins with a complete state. */
export interface Feed extends AsyncIterable<FeedBatch> {
  /** Empty for a plain watch. */
  readonly token: string;
  /** False if the batches include pending writes. */
  readonly consistent?: boolean;
  acceptLoss(): void;
}

export interface FeedOptions {
  readonly prefix: boolean;
  readonly signal: AbortSignal;
}

/** Presents a plain watch of one key or prefix as a feed. */
export function plainFeed(client: Pick<Client, 'watch'>, target: string, options: FeedOptions): Feed {
  return { token: '', acceptLoss: () => {}, [Symbol.asyncIterator]: () => plainBatches(client, target, options) };
}

async function* plainBatches(
  client: Pick<Client, 'watch'>,
  target: string,
  options: FeedOptions,
): AsyncGenerator<FeedBatch, void, undefined> {
  let state: WatchedChange<Uint8Array>[] = [];
  let isBehind = false;
  for await (const batch of client.watch(target, { ...options, cursor: '', as: 'bytes' })) {
    const { events, reset, resetBegins, behind, region } = batch;
    const wasBehind: boolean = isBehind;
    isBehind = behind === true;
    if (resetBegins === true) state = [];
    if (reset !== undefined) for (const event of events) state.push(event);
    if (reset === 'more' || (reset === undefined && events.length === 0 && (isBehind || !wasBehind))) continue;
    const isState = reset === 'last';
    yield { events: isState ? state.splice(0) : events, isState, coverage: 'unknown', isBehind, region };
  }
}
