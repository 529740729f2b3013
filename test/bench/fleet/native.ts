import { utf8Decode } from '@skerry/base';
import type { Client, WatchBatch } from '@skerry/client';
import type { Target } from '../sessions/session.ts';
import { clientLibrary } from '../sessions/skerry.ts';
import type { InstanceHandlers, Joiner } from './instances.ts';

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

function joinWhole(db: Client, prefix: string, { onValue, onFailure }: InstanceHandlers): Promise<number> {
  return new Promise((resolve, reject) => {
    let isLoaded = false;
    const run = async (): Promise<void> => {
      for await (const { events, isState } of db.watchWhole([prefix], { prefix: true })) {
        if (isState && isLoaded) throw new Error('a watch started over with the current state');
        if (isLoaded) for (const { value } of events) onValue((value && utf8Decode(value)) ?? '');
        else resolve(events.filter(({ value }) => value !== null).length);
        isLoaded = true;
      }
      throw new Error('a watch ended');
    };
    run().catch((error: Error) => (isLoaded ? onFailure(error) : reject(error)));
  });
}

async function follow(batches: AsyncIterable<WatchBatch>, { onValue }: InstanceHandlers): Promise<void> {
  for await (const { events, reset } of batches) {
    if (reset !== undefined) throw new Error('a watch started over with the current state');
    for (const { value } of events) onValue(value ?? '');
  }
  throw new Error('a watch ended');
}
