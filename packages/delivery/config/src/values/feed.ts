import type { Client, WatchedChange, WholeBatch } from '@skerry/client';
import type { CopyBatch } from '@skerry/recipes/copy';

export type FeedBatch = CopyBatch & Pick<WholeBatch, 'region'>;

export interface FeedOptions {
  readonly prefix: boolean;
  readonly signal: AbortSignal;
}

/** Watches one key or prefix, beginning with a complete state. The records of rollouts need no session token. */
export async function* plainFeed(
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
