import type { Client, WatchBatch, WholeBatch } from '@skerry/client';
import type { Target } from '../sessions/session.ts';
import { clientLibrary } from '../sessions/skerry.ts';
import type { InstanceHandlers, Joiner } from './instances.ts';

const decoder = new TextDecoder();

/** Each instance is a client with default settings, and uses the watch that bindings and agents of its release use. */
export async function nativeJoiner(target: Omit<Target, 'connections'>, prefix: string): Promise<Joiner> {
  const { connect } = await clientLibrary(target);
  return async (index, handlers) => {
    const { signal } = handlers;
    const db = await connect({ endpoints: [target.endpoints[index % target.endpoints.length] as string], signal });
    signal.addEventListener('abort', () => void db.close());
    if ((db as Partial<Client>).watchWhole !== undefined) return joinWhole(db, prefix, handlers);
    const batches = db.watch(prefix, { prefix: true, cursor: '' });
    let loaded = 0;
    for (let isLoaded = false; !isLoaded;) {
      const { done, value: batch } = await batches.next();
      if (done === true) throw new Error('a watch ended');
      loaded = (batch.resetBegins ? 0 : loaded) + batch.events.length;
      isLoaded = batch.reset === 'last';
    }
    follow(batches, handlers).catch(handlers.onFailure);
    return loaded;
  };
}

async function joinWhole(db: Client, prefix: string, handlers: InstanceHandlers): Promise<number> {
  const batches: AsyncIterator<WholeBatch> = db.watchWhole([prefix], { prefix: true })[Symbol.asyncIterator]();
  const next = async (): Promise<WholeBatch> => {
    const result = await batches.next();
    if (result.done === true) throw new Error('a watch ended');
    return result.value;
  };
  const followChanges = async (): Promise<void> => {
    for (let batch = await next(); !batch.isState; batch = await next())
      for (const { value } of batch.events) handlers.onValue(decoder.decode(value ?? undefined));
    throw new Error('a watch started over with the current state');
  };
  const { events } = await next();
  followChanges().catch(handlers.onFailure);
  return events.filter(({ value }) => value !== null).length;
}

async function follow(batches: AsyncIterable<WatchBatch>, { onValue }: InstanceHandlers): Promise<void> {
  for await (const { events, reset } of batches) {
    if (reset !== undefined) throw new Error('a watch started over with the current state');
    for (const { value } of events) onValue(value ?? '');
  }
  throw new Error('a watch ended');
}
